#!/bin/sh
# Runs a typical load on an instrumented dhtd, which writes the profile for profile-guided optimization when it ends.
#
#   sh apps/dhtd/debian/train.sh DHTD
#
# The load goes to one node in memory, to a cluster of two, and to a node on disk. All listen on free ports of loopback.
set -eu
dhtd=$1
work=$(mktemp -d)
nodes=
trap 'kill $nodes 2>/dev/null || true; rm -rf "$work"' EXIT

# start OPTION...: starts a node, and sets `port` when the node is ready.
start() {
  : >"$work/log"
  "$dhtd" --host 127.0.0.1 --port 0 --threads 1 "$@" 2>>"$work/log" &
  nodes="$nodes $!"
  for _ in $(seq 600); do
    port=$(sed -n 's/.*listening on 127.0.0.1:\([0-9]*\) .*/\1/p' "$work/log")
    [ -n "$port" ] && curl -fs --noproxy '*' -o /dev/null "http://127.0.0.1:$port/readyz" && return
    sleep 0.1
  done
  cat "$work/log" >&2
  echo 'train.sh: the node is not ready after a minute. DEB_BUILD_OPTIONS=nopgo builds without this step.' >&2
  exit 1
}

# load REQUESTS: pipelines and single requests, of Redis clients and over HTTP.
load() {
  redis-benchmark -h 127.0.0.1 -p "$port" -t set,get -r 300000 -d 100 -c 64 -P 16 -n "$1" --csv
  redis-benchmark -h 127.0.0.1 -p "$port" -t set,get,incr -r 300000 -d 100 -c 64 -n $(($1 / 20)) --csv
  for method in PUT GET; do
    cat >"$work/pipeline.lua" <<END
function init()
  requests = ""
  for number = 1, 16 do  -- the writes of one key would wait for each other
    requests = requests .. wrk.format("$method", "/kv/key" .. number, nil, "$method" == "PUT" and ("v"):rep(100) or nil)
  end
end
function request() return requests end
END
    wrk -t 1 -c 64 -d 2s -s "$work/pipeline.lua" "http://127.0.0.1:$port"
  done
}

stop() {
  for node in $nodes; do
    kill "$node"
    wait "$node"
  done
  nodes=
}

start
load 400000
stop
start
start --join "127.0.0.1:$port"
load 100000
stop
start --data-dir "$work/data"
load 100000
stop
