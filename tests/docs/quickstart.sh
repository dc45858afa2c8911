#!/bin/sh
# Runs apps/quickstart.sh twice, types the commands of the README and the guide, and stops the nodes.
#
#   PYTHONPATH=tests sh tests/docs/quickstart.sh BUILD_DIRECTORY
#
# The quickstart sets up its own build, but runs the programs of BUILD_DIRECTORY, which has the same optimization.
# The step debian13 compiles with the quickstart's own options.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=$(realpath -- "$1")

# A second checkout, made of links, leaves the nodes of the user's own quickstart alone.
checkout=$(mktemp -d)
cd "$checkout"
export XDG_STATE_HOME="$checkout/state"
ln -s "$root/apps" "$root/tests" .
mkdir build
ln -s "$build" build/quick
trap 'sh apps/quickstart.sh stop >/dev/null; rm -rf "$checkout"' EXIT
trap 'exit 1' HUP INT TERM

# quickstart LOG [COMMAND]
quickstart() {
  log=$1
  shift
  sh apps/quickstart.sh "$@" >"$log" 2>&1 || { cat "$log" && echo "FAILED: apps/quickstart.sh $*" && exit 1; }
}

# expect_three TEXT LOG
expect_three() {
  [ "$(grep -c "$1" "$2")" -eq 3 ] || { cat "$2" && echo "FAILED: '$1' is not there for each node" && exit 1; }
}

DHT_QUICKSTART_BUILD=$checkout/build/new sh "$root/apps/quickstart.sh" setup
quickstart first.log
for page in libdht/doc/guide/curl.md libdht/doc/guide/redis_clients.md README.md libdht/doc/guide/queues.md; do
  # Only the system's Python has the system's packages, such as requests.
  PATH=/usr/bin:$PATH python3 -B "$root/tests/docs/check_commands.py" "$root/$page" "$build" first.log
done
quickstart second.log
expect_three 'is already running' second.log
quickstart stop.log stop
expect_three '^Stopped node' stop.log
