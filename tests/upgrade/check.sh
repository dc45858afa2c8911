#!/bin/sh
# Upgrades a cluster of the previous release node by node under load, in memory and on disk, and goes back. Then
# upgrades again, and shows that the previous release is refused after the first watch.
#
#   sh tests/upgrade/check.sh
#
# DHTD names the new server; by default that of the release build. OLD_DHTD names the old one; by default it is built
# from this repository's history, once, under build/upgrade. The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
. "$root/tests/install.sh"
export PYTHONPATH="$root/tests"
old_version=0.2.0
old_commit=7bc3659
old_build=$root/build/upgrade/$old_commit
old=$(realpath -m -- "${OLD_DHTD:-$old_build/dhtd}")
new=$(realpath -m -- "${DHTD:-$root/build/release/apps/dhtd/dhtd}")

[ -x "$new" ] || { echo "There is no $new. Build it first: sh tests/run.sh release" >&2; exit 1; }
install_packages python3 || exit 1
[ -n "${OLD_DHTD:-}" ] || sh "$root/tests/upgrade/build_old.sh" $old_commit "$old_build" || exit 1
"$old" --version | grep -qwF $old_version || { echo "$old is not dhtd $old_version." >&2; exit 1; }

# upgrade memory|disk
upgrade() {
  result=OK
  output=$(python3 -B "$root/tests/chaos/upgrade.py" "$old" "$new" "$1" 2>&1) || result=FAILED
  printf '%s\nupgrade from %s and back, data in %s: %s\n' "$output" $old_version "$1" $result
  [ $result = OK ]
}

# The tests mostly wait, so both run at a time.
failed=0
upgrade memory &
upgrade disk || failed=1
wait $! || failed=1
python3 -B "$root/tests/upgrade/mixed_features.py" "$old" "$new" || failed=1
exit "$failed"
