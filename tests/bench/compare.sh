#!/bin/sh
# Compares dhtd with a minimal HTTP server (compare/ruler.cc), nginx, Redis and etcd on this machine: processor time per
# request, memory, how long requests take at a steady rate, and what growth and moves cost.
#
#   sh tests/bench/compare.sh [--brief] [--pairs N] [--plot FILE.svg] [--dhtd FILE] [--redis-server FILE] [PART...]
#
# Parts: single forwarded copies connections threads idle start durable disk peers large cluster tail move growth
# eviction redis redis-cluster hashes scripts pubsub ends tls client.
# Without PART all of them run, which takes more than half an hour.
# --dhtd names a dhtd that is built already, by an absolute path or one from the root of the repository.
# --redis-server names another server to compare with, such as valkey-server.
#
# The script installs missing packages and makes a release build. It needs two cores, one for the servers and one for
# the load, and a machine that does little else. Runs of dhtd and of the other server alternate. Each figure is the
# median of N pairs of runs (default 7).
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
. tests/install.sh
export PYTHONPATH="$root/tests"
# shellcheck disable=SC2086
install_packages $packages_to_build $packages_to_test $packages_to_compare
build=build/release
[ -f $build/build.ninja ] || meson setup $build --buildtype=release -Dtests=true >/dev/null
case " $*" in
  *" --dhtd"*) ;;
  *) ninja -C $build apps/dhtd/dhtd >/dev/null ;;
esac
ninja -C $build tests/bench/bench_ruler tests/bench/bench_mixed_load tests/bench/bench_client >/dev/null
exec python3 tests/bench/compare/compare.py $build "$@"
