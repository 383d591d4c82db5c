# Devices that share a login, each in a network of its own, joined by a bridge. All get new
# addresses. HOW they come together again is `ticket`, with a new ticket of one, `search`, when they
# look for each other at the same time, or `late`, when a third one looks after the first two have
# found each other. With `storage` they have a storage witness, and run `up` one after the other.
#
# usage: unshare --user --map-root-user --net --mount --pid --fork --kill-child --mount-proc \
#   sh moved.sh HOW DIRECTORY COMMAND...
set -eu
how=$1
directory=$2
shift 2
names="laptop desk"
[ "$how" != late ] || names="$names nas"
ip link set lo up
ip link add bridge type bridge
ip link set bridge up
for name in $names; do
  mkdir -p "$directory/$name/tmp"
  unshare --net --mount sleep 600 &
  eval "$name=$!"
  # Until `unshare` has replaced itself with `sleep`, `nsenter` may enter this script's namespaces.
  until [ "$(cat "/proc/$!/comm")" = sleep ]; do sleep 0.05; done
  nsenter -t $! -n ip link set lo up
  # Programs of one machine find each other through files in /run. These are two machines.
  nsenter -t $! -m mount -t tmpfs tmpfs /run
  ip link add "$name" type veth peer name eth0 netns $!
  ip link set "$name" master bridge up
  nsenter -t $! -n ip link set eth0 up
done

on() {
  name=$1
  shift
  eval "process=\$$name"
  HOME=$directory/$name TMPDIR=$directory/$name/tmp nsenter -t "$process" -n -m "$@"
}

# All devices are in the network 10.9.$1.0 from here on.
move() {
  host=10
  for at in $names; do
    on "$at" ip addr flush dev eth0
    on "$at" ip addr add "10.9.$1.$host/24" dev eth0
    host=$((host + 1))
  done
}

# Runs the member of a device in the background.
start() {
  on "$1" sh -c 'echo $$ > "$TMPDIR/pid" && shift && exec "$@"' sh "$@" run > /dev/null 2>&1 &
}

last=${names##* }
# Whether another device is connected. A storage witness is no device.
is_connected() {
  on "$last" "$@" status --json | sed 's/{[^{}]*"name":"storage"[^{}]*}//' |
    grep -q '"connected":true,[^}]*"self":false\|"self":false,[^}]*"connected":true'
}

# Sets $ticket. The invitation stays open in the background. A command substitution around this would
# wait for its end.
invite() {
  on laptop "$@" invite --json > "$directory/ticket" &
  until grep -q '"ticket"' "$directory/ticket" 2> /dev/null; do sleep 0.2; done
  ticket=$(sed 's/.*"ticket":"\([^"]*\)".*/\1/' "$directory/ticket")
}

move 0
on laptop "$@" init --issuer http://127.0.0.1:9 --client-id app --key file > /dev/null
echo '{"access_token":"at","refresh_token":"rt","token_type":"Bearer","expires_in":3600}' |
  on laptop "$@" login --import - > /dev/null
start laptop "$@"
for name in ${names#laptop }; do
  rm -f "$directory/ticket"
  invite "$@"
  on "$name" "$@" join --key file --name "$name" "$ticket" > /dev/null
  start "$name" "$@"
done
until is_connected "$@"; do sleep 0.3; done
echo "the devices are connected"
if [ "$how" = storage ]; then
  git init --quiet --bare "$directory/witness.git"
  for name in $names; do on "$name" "$@" witness "$directory/witness.git" > /dev/null; done
fi

for name in $names; do
  ended=$(cat "$directory/$name/tmp/pid")
  kill "$ended"
  while kill -0 "$ended" 2> /dev/null; do sleep 0.2; done
done
move 1
for name in $names; do start "$name" "$@"; done
sleep 5
is_connected "$@" || echo "the devices have moved"
rm "$directory/ticket"
if [ "$how" = ticket ]; then
  invite "$@"
  on desk "$@" up "$ticket"
elif [ "$how" = storage ]; then
  for name in $names; do on "$name" "$@" up; done
  until is_connected "$@"; do sleep 0.3; done
else
  on laptop "$@" up > /dev/null 2>&1 &
  first=$!
  on desk "$@" up
  if [ "$how" = late ]; then
    wait "$first"
    sleep 5
    on nas "$@" up
  fi
fi
if is_connected "$@"; then echo "the devices have found each other"; fi
