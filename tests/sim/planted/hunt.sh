#!/bin/sh
# Runs the simulator of each planted bug until it finds the bug, and prints the seed that shows it.
#
#   sh tests/sim/planted/hunt.sh BUILD_DIRECTORY [BUG...]     by default: all that the simulators must find
#
# The last line says how many bugs were found. The exit code is 0 if all were.
set -u
build=$1
shift
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
# Unit tests and scenarios find these, see meson.build.
found_by_tests='copy_opened_unreported|cursor_kept_across_clusters|founders_counted_by_address'
found_by_tests="$found_by_tests|serial_look_ups|acknowledgement_proves_life|return_not_damped"
found_by_tests="$found_by_tests|nearest_copy_opened|vote_dropped_while_down|expiry_from_lower_bound|visitor_takes_copies"
found_by_tests="$found_by_tests|answers_before_batch_synced|cached_after_.*"
found_by_tests="$found_by_tests|journal_.*|watch_.*|snapshot_.*|protocol_raised_beside_old_member"
[ $# -gt 0 ] || set -- $(cd "$here" && ls ./*.bug | sed 's|^\./||; s|\.bug$||' | grep -vxE "$found_by_tests")

found=0
missed=0
for bug in "$@"; do
  program=$build/tests/sim/planted_$bug
  if ! ninja -C "$build" "tests/sim/planted_$bug" >"$build/planted.log" 2>&1; then
    tail -n 30 "$build/planted.log"
    exit 1
  fi
  said=$("$program" --runs 20000 --jobs 2 --until-failure 2>/dev/null)
  [ $? -ne 64 ] || said=$("$program" --runs 20000)  # register_sim has no --jobs, and always stops at the first failure
  seed=$(printf '%s\n' "$said" | sed -n 's/^seed \([0-9]*\): .*/\1/p' | head -n 1)
  if [ -n "$seed" ]; then
    found=$((found + 1))
    printf '%-28s %s\n' "$bug" "$(printf '%s\n' "$said" | grep '^seed ' | head -n 1)"
  else
    missed=$((missed + 1))
    printf '%-28s not found in 20000 seeds\n' "$bug"
  fi
done
echo "$found found, $missed not found"
[ "$missed" -eq 0 ]
