#!/bin/sh
# Checks the promises of libdht/doc/security.md on real dhtd processes.
#
#   [DHTD=PATH] sh tests/security/check.sh     by default the server of the release build
#   [DHTD=PATH] PYTHONPATH=tests python3 tests/security/tls_test.py -k listing     runs some tests of one file
#
# The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
DHTD=$(realpath -m -- "${DHTD:-$root/build/release/apps/dhtd/dhtd}")
export DHTD
cd "$root" || exit 1
. tests/install.sh
export PYTHONPATH="$root/tests"

# Runs a command in a private network that has an address beside loopback. If the system allows no network namespaces,
# the tests use the machine's own address.
in_private_network() {
  if unshare --user --map-root-user --net ip link set lo up 2>/dev/null; then
    unshare --user --map-root-user --net \
      sh -c 'ip link set lo up && ip address add 198.51.100.1/32 dev lo && exec "$@"' sh "$@"
  else
    "$@"
  fi
}

[ -x "$DHTD" ] || { echo "There is no $DHTD. Build it first: sh tests/run.sh release" >&2; exit 1; }
# shellcheck disable=SC2086
install_packages $packages_for_security || exit 1

work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

# Runs the files that no other call has begun. Only one call can make a file's directory.
run_remaining_files() {
  for test in tests/security/unread_answers_test.py tests/security/*_test.py; do  # the longest first
    claim=$work/$(basename "$test")
    mkdir "$claim" 2>/dev/null || continue
    result=OK
    in_private_network python3 -B -u "$test" >"$claim/log" 2>&1 || { result=FAILED; touch "$work/failed"; }
    printf '%s\n%s: %s\n' "$(cat "$claim/log")" "$test" "$result"
  done
}

# The tests mostly wait, so two files run at a time.
run_remaining_files &
run_remaining_files
wait
[ ! -e "$work/failed" ]
