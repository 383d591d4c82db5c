# Two devices behind a firewall that drops incoming connections. Each step's output goes to a file
# in DIRECTORY. The only ports that are opened are those that a message has named.
#
# usage: unshare --user --map-root-user --net --mount --pid --fork --kill-child --mount-proc \
#   sh firewall.sh DIRECTORY COMMAND...
set -eu
directory=$1
shift
ip link set lo up
ip link add lan type bridge
ip address add 10.9.0.1/24 dev lan
ip link set lan up
nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
  add rule inet wall in tcp flags & (syn | ack) == syn drop'

on() {
  name=$1
  shift
  mkdir -p "$directory/$name/tmp"
  HOME=$directory/$name TMPDIR=$directory/$name/tmp "$@"
}

# Opens the port that follows "TCP port" in a step's output.
allow() {
  nft insert rule inet wall in tcp dport "$(sed -n 's/.*TCP port \([0-9]*\).*/\1/p' "$directory/$1")" accept
}

on desk "$@" init --issuer http://127.0.0.1:9 --client-id app --key file > /dev/null
echo '{"access_token":"at","refresh_token":"rt","token_type":"Bearer","expires_in":3600}' |
  on desk "$@" login --import - > /dev/null
on desk "$@" up > /dev/null
on desk "$@" invite > "$directory/ticket" 2> "$directory/invite"
on laptop "$@" join --key file - < "$directory/ticket" 2> "$directory/shut" || true
allow shut
on laptop "$@" join --key file - < "$directory/ticket" > "$directory/join"
on laptop "$@" token --timeout 2s 2> "$directory/token" || true
on laptop "$@" doctor > "$directory/doctor" || true
allow join
on laptop "$@" token
on laptop "$@" status > "$directory/status"
