#!/bin/sh
# Builds dhtd and dht, starts three nodes on this machine and shows one table spread over them.
#
#   sh apps/quickstart.sh         start (again: shows what runs)
#   sh apps/quickstart.sh stop    stop them, one after the other
#   sh apps/quickstart.sh setup   only install packages and set up the build
#
# DHT_QUICKSTART_BUILD names another build directory than build/quick.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd)
build=${DHT_QUICKSTART_BUILD:-$root/build/quick}
state=$root/build/quickstart
dhtd=$build/apps/dhtd/dhtd
first_port=${DHT_QUICKSTART_PORT:-9876}
names='a b c'

fail() {
  echo "quickstart: $*" >&2
  exit 1
}

# Prints a command as one would type it, then runs it.
show() {
  printf '$'
  for word in "$@"; do
    case $word in
      *' '*) printf " '%s'" "$word" ;;
      *) printf ' %s' "$word" ;;
    esac
  done
  printf '\n'
  "$@"
}

address_of() { cat "$state/$1.address"; }

# True while the node's process lives; a number left over from another process does not count.
runs() {
  [ -s "$state/$1.pid" ] && [ -s "$state/$1.address" ] || return 1
  pid=$(cat "$state/$1.pid")
  kill -0 "$pid" 2>/dev/null || return 1
  [ ! -r "/proc/$pid/comm" ] || [ "$(cat "/proc/$pid/comm")" = dhtd ]
}

set_up_build() {
  # shellcheck source=../tests/install.sh
  . "$root/tests/install.sh"
  install_for_build curl || fail 'install what is named above, then start again'
  if [ ! -f "$build/build.ninja" ]; then
    echo "Setting up $build"
    mkdir -p "$build"
    # Files are compiled many at a time, which takes a third of the work. A private Asio is only for other programs.
    # The compiler is a sixth faster without warnings, and with a heap of 1 GiB before it collects garbage.
    CXXFLAGS="${CXXFLAGS:-} -w --param=ggc-min-heapsize=1048576" meson setup "$build" "$root" --buildtype=release \
      -Dunity=on -Dunity_size=100 -Dprivate_asio=false -Db_staticpic=false -Dtests=false -Dexamples=false \
      >"$build/setup.log" 2>&1 ||
      { tail -n 20 "$build/setup.log" >&2; fail "meson failed; its output is in $build/setup.log"; }
  fi
}

build_dhtd() {
  rm -f "$build/build.log"
  show_progress &
  progress_pid=$!
  set_up_build
  # A compiler may need 1.5 GiB.
  jobs=$(awk -v cores="$(nproc)" '/^MemAvailable:/ { n = int($2 / 1572864); print (n > cores ? cores : n < 1 ? 1 : n) }' \
    /proc/meminfo)
  # The build takes 4 to 14 minutes of CPU time, and its longest step up to two.
  echo "Building dhtd and dht on $jobs core(s). The first time this takes" \
    "$(((jobs + 3) / jobs)) to $((14 / jobs + 2)) minutes."
  ninja -C "$build" -j "$jobs" apps/dhtd/dhtd apps/dht/dht >"$build/build.log" 2>&1 ||
    { tail -n 40 "$build/build.log" >&2; fail "the build failed; its output is in $build/build.log"; }
  kill "$progress_pid"
}

# Prints a line every 20 seconds, until it is killed or this script has ended.
show_progress() {
  seconds=0
  while sleep 1 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
    seconds=$((seconds + 1))
    [ $((seconds % 20)) -eq 0 ] || continue
    steps=$(sed -n 's/^\[\([0-9]*\)\/\([0-9]*\)\].*/\1 of \2 steps are done/p' "$build/build.log" 2>/dev/null | tail -n 1)
    echo "  after $seconds s: ${steps:-still working}"
  done
}

# The next port on which nobody answers; curl's code 7 is "connection refused".
find_port() {
  while [ "$port" -le 65535 ]; do
    code=0
    curl -s -o /dev/null --max-time 1 "http://localhost:$port/" || code=$?
    [ "$code" -ne 7 ] || return 0
    echo "Port $port is taken, trying the next."
    port=$((port + 1))
  done
  fail 'no free port found'
}

start_node() {
  name=$1
  find_port
  echo "\$ dhtd --name $name --host localhost --port $port"
  nohup "$dhtd" --name "$name" --host localhost --port "$port" </dev/null >"$state/$name.log" 2>&1 &
  pid=$!
  echo "$pid" >"$state/$name.pid"
  echo "localhost:$port" >"$state/$name.address"
  waited=0
  until [ "$(curl -s -o /dev/null -w '%{http_code}' --max-time 1 "http://localhost:$port/")" = 200 ]; do
    kill -0 "$pid" 2>/dev/null || { tail -n 5 "$state/$name.log" >&2; fail "node $name ended at once (see above)"; }
    waited=$((waited + 1))
    [ "$waited" -le 100 ] || fail "node $name does not answer on port $port; its log is $state/$name.log"
    sleep 0.1
  done
  port=$((port + 1))
}

start() {
  build_dhtd
  export no_proxy='*'  # the nodes are on this machine
  mkdir -p "$state"
  port=$first_port
  echo
  for name in $names; do
    if runs "$name"; then
      echo "Node $name is already running at $(address_of "$name")."
    else
      start_node "$name"
    fi
  done
  a=$(address_of a) b=$(address_of b) c=$(address_of c)
  echo
  for name in b c; do
    at=$(address_of "$name")
    if curl -s "http://$at/dht/peers" | tr -d '\r' | grep -qx a; then
      echo "Node $name is already a member of a's cluster."
    else
      show curl -sS --fail-with-body -d "a:$a" "http://$at/dht/join" || fail "node $name could not join; its log is $state/$name.log"
    fi
  done
  echo
  show curl -sS "http://$a/dht/peers"
  echo
  show curl -sS --fail-with-body -X PUT -d 'Hello from b' "http://$b/kv/greeting" || fail 'the write failed'
  show curl -sS --fail-with-body "http://$c/kv/greeting" || fail 'the read failed'
  echo
  cat <<EOF

Three nodes form one table. What to try next:
  store a file, through node a       curl -T FILE http://$a/kv/my/file
  read the file, through node b      curl http://$b/kv/my/file
  list the entries of the cluster    curl http://$a/kv
  the members, as a table            ${build#"$root"/}/apps/dht/dht --server $a status
  the cluster, in a browser          http://$a/ui/
  node c leaves; no entry is lost    curl -X POST http://$c/dht/leave
  node c joins again                 curl -d a:$a http://$c/dht/join
  stop all three                     sh apps/quickstart.sh stop
EOF
}

stop_node() {
  name=$1
  runs "$name" || { rm -f "$state/$name.pid" "$state/$name.address"; echo "Node $name is not running."; return 0; }
  pid=$(cat "$state/$name.pid")
  kill -TERM "$pid"
  waited=0
  while kill -0 "$pid" 2>/dev/null; do
    waited=$((waited + 1))
    [ "$waited" -le 600 ] || fail "node $name (process $pid) has not ended within a minute; its log is $state/$name.log"
    sleep 0.1
  done
  rm -f "$state/$name.pid" "$state/$name.address"
  echo "Stopped node $name."
}

case ${1:-start} in
  start) start ;;
  setup) set_up_build ;;
  stop) for name in c b a; do stop_node "$name"; done ;;
  *) fail "'$1' is not a command. Usage: sh apps/quickstart.sh [start|stop|setup]" ;;
esac
