#!/bin/sh
# What the manual's examples call, by the name under which it is called: the command with a person in front of it, who logs in,
# carries tickets from device to device and leaves programs running; and stand-ins for programs that may not be here.
# WORLD is the test's directory, ROOT the checkout, PORT the gateway's.
set -eu

real() { "$NODE" "$ENTRY" "$@"; }

# Runs the program that the machine has, which finds no stand-ins either.
genuine() {
  PATH=$GENUINE_PATH
  export PATH
  exec "$@"
}

# Starts a command that stays, and returns when it says what $1 matches.
stay() {
  until=$1; shift
  said=$(mktemp "$WORLD/said.XXXXXX")
  "$NODE" "$ENTRY" "$@" >"$said" 2>&1 &
  echo $! >>"$WORLD/pids"
  while ! grep -q "$until" "$said"; do
    kill -0 $! || { cat "$said" >&2; exit 1; }
    sleep 0.1
  done
}

invite() {
  "$NODE" "$ENTRY" invite "$@" >"$WORLD/ticket" 2>/dev/null &
  echo $! >>"$WORLD/pids"
  while ! [ -s "$WORLD/ticket" ]; do kill -0 $! && sleep 0.1; done
}

join() {
  [ -s "$WORLD/ticket" ] || invite
  joined=$(mktemp -d "$WORLD/device.XXXXXX")/p
  echo "$joined" >"$WORLD/joined"
  QUORATE_PROFILE=$joined real join "$@" --key file <"$WORLD/ticket"
  rm "$WORLD/ticket"
}

# What it keeps running is ended at once: other examples want the profile for themselves.
up() {
  case "$*" in
    # A login with a name has a profile of its own.
    --account*)
      BROWSER=$WORLD/browser DISPLAY=:0 real up "$@" --key file
      real service uninstall "$1" "$2"
      return
      ;;
    --issuer*) QUORATE_PROFILE=$WORLD/first BROWSER=$WORLD/browser DISPLAY=:0 real up "$@" --key file; first=$WORLD/first ;;
    *)
      [ -s "$WORLD/ticket" ] || invite
      first=$(mktemp -d "$WORLD/device.XXXXXX")/p
      QUORATE_PROFILE=$first real up - "$@" --key file <"$WORLD/ticket"
      rm "$WORLD/ticket"
      ;;
  esac
  QUORATE_PROFILE=$first real service uninstall
}

end_others() {
  touch "$WORLD/pids"
  while read -r pid; do
    kill "$pid" 2>/dev/null || continue
    while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
  done <"$WORLD/pids"
  rm "$WORLD/pids"
}

case ${0##*/} in
  # The server for tests: the test of the manual's first program starts it.
  node) test "$1" = --eval ;;
  npm)
    case "$*" in
      "run "*) grep -q "^    \"$2\": " "$ROOT/package.json" ;;
      start | test) grep -q "^    \"$1\": " "$ROOT/package.json" ;;
      # The checkout is installed, and packed once for all pages.
      install) ;;
      pack) cp "$PACKAGES"/quorate-*.tgz . ;;
      # Another page says how to make the package.
      *quorate-*.tgz*) cp "$PACKAGES"/quorate-*.tgz . && genuine npm "$@" ;;
      *) genuine npm "$@" ;;
    esac
    ;;
  # The gate, which runs this test.
  run) test -x "$ROOT/.ci/run" ;;
  npx)
    # The file comes last.
    for word in "$@"; do file=$word; done
    if [ "$1" = vitest ]; then test -e "$ROOT/$file"; else genuine npx --yes "$@"; fi
    ;;
  docker)
    # The container has the secret, and the socket as soon as the gateway listens.
    test -s "$HOME/quorate-gateway/secret"
    while ! [ -S "$HOME/quorate-gateway/socket" ]; do sleep 0.1; done
    ;;
  kubectl)
    for word in "$@"; do
      case $word in
        --exec-command=*) command=${word#*=} ;;
        --exec-arg=*) command="$command ${word#*=}" ;;
      esac
    done
    # Without one it only chooses who asks.
    [ -z "${command-}" ] || $command | grep -q '"kind":"ExecCredential"'
    ;;
  quorate)
    case "$1 ${2-}" in
      # In a store the key is in the environment.
      "init "*) if [ -n "${QUORATE_STORE-}" ]; then real "$@"; else real "$@" --key file; fi ;;
      # Remote servers and their logins have tests of their own.
      "mcp "*) real mcp --help | grep -q -e "^  $2 " ;;
      # Programs' files are the reader's own, and have tests with rclone.
      "adopt "* | "release "*) real "$1" --help | grep -q -e --yes ;;
      # Another tool's file with its tokens.
      "refresh "*)
        mkdir -p "$(dirname "$2")"
        cp "$WORLD/second-response.json" "$2"
        chmod 600 "$2"
        real "$@" >/dev/null
        ;;
      "login "*) real "$@" --import "$WORLD/response.json" ;;
      # The server is the reader's own, and has a test with the plugin.
      "conformance "*) real conformance --help | grep -q -e "$2" ;;
      "invite "*) shift; invite "$@"; cat "$WORLD/ticket" ;;
      "join "*) join - ;;
      "up -"*) if [ "$2" = - ]; then up; else shift; up "$@"; fi ;;
      "up "*) up ;;
      "remove "*)
        join - --name laptop
        real "$@"
        real login --import "$WORLD/second-response.json"
        ;;
      "run "*)
        # On the device that has joined, if there is one.
        if [ -s "$WORLD/joined" ]; then QUORATE_PROFILE=$(cat "$WORLD/joined"); export QUORATE_PROFILE; fi
        stay started "$@"
        ;;
      "gateway secret")
        # The reader has given that client its secret earlier.
        case "$*" in *--revoke) real gateway secret "$3" >/dev/null ;; esac
        real "$@"
        ;;
      "gateway "*)
        end_others
        case "$*" in *--listen*) ;; *) set -- "$@" --listen "127.0.0.1:$PORT" ;; esac
        stay "listening at" "$@"
        ;;
      *) real "$@" ;;
    esac
    ;;
esac
