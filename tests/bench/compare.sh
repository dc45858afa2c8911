#!/bin/sh
# Compares dhtd with other servers on this machine. tests/bench/RESULTS.md describes the method.
#
#   sh tests/bench/compare.sh [--brief] [--turns N] [--write PAGE] [--dhtd FILE] [--redis-server FILE]
#                             [--old-dhtd FILE] [--megabytes N] [PART...]
#
# Without PART, the parts of RESULTS.md run, for at most 31 minutes after the build:
#   memory cluster durable hashes scripts pubsub client interfaces watches listings heavy breadth transfers transact
#   production pipelines
# These parts only print their figures, and take up to minutes each:
#   single forwarded copies connections threads idle start disk peers large tail move growth eviction ends tls export
#   written huge queues durable_queues
# --write tests/bench/RESULTS.md rewrites the page's tables and its chart.
# --dhtd names a dhtd that is built already. Paths are absolute, or begin at the root of the repository.
# --old-dhtd names an earlier release, as a further side of `pipelines` and `written`.
# --megabytes is the size of the table of `written`.
# --redis-server names a server in place of valkey-server.
#
# The script installs what is missing and makes a release build. It needs two cores, one for the servers and one for
# the load, and a machine that does little else.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
export PYTHONPATH="$root/tests" PATH="$PATH:$root/build/peers/bin"
sh tests/provide.sh compare || echo 'The parts that need a missing program will fail.' >&2
build=build/release
[ -f $build/build.ninja ] || meson setup $build --buildtype=release -Dtests=true >/dev/null
case " $*" in
  *" --dhtd"*) ;;
  *) ninja -C $build apps/dhtd/dhtd >/dev/null ;;
esac
ninja -C $build tests/bench/bench_ruler tests/bench/bench_mixed_load tests/bench/bench_turn_load \
  tests/bench/bench_zipf_load tests/bench/bench_transfer_load tests/bench/bench_client >/dev/null
exec python3 -B tests/bench/compare/compare.py $build "$@"
