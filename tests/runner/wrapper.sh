#!/bin/sh
# Runs one test for Meson, with its own network and member files, and ends its log with its CPU time.
#
#   sh tests/runner/wrapper.sh COMMAND...
#
# A test that succeeds without running all its checks has not passed. It is skipped (exit code 77) if it prints
# "SKIPPED: REASON" or if unittest skips a case. It fails if it ran no case, as with a filter that matches nothing.
# A test that downloads packages sets DHT_TEST_DOWNLOADS, and keeps the machine's network.
set -u
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM
export XDG_STATE_HOME="$work/state"

# The address sanitizer records a stack for each allocation. The default of 30 frames takes a quarter of a test's time.
export ASAN_OPTIONS="malloc_context_size=6${ASAN_OPTIONS:+:$ASAN_OPTIONS}"
[ -n "${DHT_TEST_DOWNLOADS:-}" ] || set -- sh "$(dirname -- "$0")/isolate.sh" "$@"
{
  "$@" 2>&1
  echo $? >"$work/code"
} | tee "$work/log"
code=$(cat "$work/code") || code=1

if [ "$code" -eq 0 ]; then
  if grep -aqE '^\[doctest\] test cases: +0 \||^Ran 0 tests' "$work/log"; then
    echo 'FAILED: no test case ran'
    code=1
  elif grep -aqE 'SKIPPED: |^OK \(.*skipped=' "$work/log"; then
    code=77
  fi
fi
times >"$work/times"
printf '\nCPU time: %s\n' "$(tail -n 1 "$work/times")"
exit "$code"
