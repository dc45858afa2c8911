#!/bin/sh
# Checks dhtd's Redis protocol: against the answers of redis-server, and with real clients.
#
#   sh tests/redis/check.sh [DHTD]     by default the server of the release build
#
# The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
dhtd=$(realpath -m -- "${1:-$root/build/release/apps/dhtd/dhtd}")
cd "$root" || exit 1
. tests/install.sh
export PYTHONPATH="$root/tests"
clients=tests/redis/clients
built=build/redis
python=/usr/bin/python3  # the one that Debian's python3-redis is for
failed=0

[ -x "$dhtd" ] || { echo "There is no $dhtd. Build it first: sh tests/run.sh release" >&2; exit 1; }
mkdir -p $built
# shellcheck disable=SC2086
install_packages $packages_for_redis || exit 1
install_npm_packages $clients $built || exit 1
gcc -Wall -Wextra -Werror -o $built/use_hiredis $clients/use_hiredis.c -lhiredis || exit 1

for test in compare_answers copy_recipe cut_connection hot_field run_clients; do
  if $python -B tests/redis/$test.py "$dhtd"; then
    echo "$test.py: OK"
  else
    echo "$test.py: FAILED"
    failed=1
  fi
done
exit "$failed"
