#!/bin/sh
# Builds and runs the tests.
#
#   sh tests/run.sh [STEP...]     by default: release
#
#   format      checks the format of all sources with clang-format
#   release     g++, warnings as errors: the tests, the examples and a program against the installed library
#   long        long simulations and tests of disks; uses the release build
#   files       compiles each file of libdht and each public header by itself, and runs the tests that must find planted
#               bugs; uses the release build
#   lint        checks new files with clang-tidy, shellcheck, ruff, eslint and mypy; uses the release build
#   docs        runs the commands of the tutorial, and builds the API reference; uses the release build
#   asan        all tests under the address and undefined behaviour sanitizers, built by clang
#   tsan        the tests with several threads, under the thread sanitizer
#   fuzz        each fuzz target for some seconds, with clang
#   bench       each benchmark, briefly; uses the release build
#   deploy      checks the recipes in examples/deploy, the metrics, and restarts behind HAProxy; uses the release build
#   redis       compares answers with redis-server, and runs real Redis clients; uses the release build
#   security    attacks and overloads real nodes, and changes their credentials; uses the release build
#   ui          checks the page at /ui/ in Chromium, with real nodes; uses the release build
#   chaos       breaks links, disks and processes of real clusters; uses the release build
#   upgrade     upgrades a cluster of the last release node by node; uses the release build
#   package     builds programs with the library in every supported way; uses the release build
#   quickstart  runs apps/quickstart.sh twice, then stops its nodes
#   debian      builds the Debian package and, as root, runs a cluster from it in bare systems
#   debian13    as root, runs apps/quickstart.sh in a bare Debian 13
#   all         everything above. After 50 minutes it skips the last steps: debian, debian13, files and bench
#   planted     looks for each planted bug with the simulators, for up to 20,000 seeds; takes some minutes
#   rocksdb     runs the tests of the durable storage with other versions of RocksDB; needs micromamba
#
# Everything is built under build/. The last line says how many tests passed and failed. The exit code is 0 if none
# failed. A step that does not run Meson tests counts as one test. The failures are repeated before the last line.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd)
cd "$root" || exit 1
. tests/install.sh
passed=0
failed=0
failures=
last_output=$(mktemp) || exit 1
trap 'rm -f "$last_output" "$last_output.code"' EXIT

say() { printf '\n== %s\n' "$*"; }

# Counts one check: its name and whether it held.
count() {
  if [ "$2" -eq 0 ]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED: $1"
    note_failure "FAILED: $1"
  fi
}

# Keeps text for the end of the run, which is all that some CI services show.
note_failure() { failures=$(printf '%s\n%s' "$failures" "$1"); }

# Runs a command. If it fails, notes the errors in its output, or else the last lines.
noting_errors() {
  { "$@" 2>&1 </dev/null; echo $? >"$last_output.code"; } | tee "$last_output"
  [ "$(cat "$last_output.code")" -ne 0 ] || return 0
  note_failure "$({ grep -awE -B3 -A4 'FAIL|FAILED|ERROR|TIMEOUT|UNEXPECTEDPASS' "$last_output" ||
    tail -n 30 "$last_output"; } | head -n 50 | cut -c1-200)"
  return 1
}

# check NAME COMMAND...: runs a command, and counts it as one test.
check() {
  name=$1
  shift
  noting_errors "$@"
  count "$name" $?
}

# Adds up the results that Meson wrote for one build directory; a time-out or a crash is a failure too.
count_meson_tests() {
  log=$1/meson-logs/testlog.json
  good=$(grep -cE '"result": "(OK|EXPECTEDFAIL)"' "$log" 2>/dev/null) || good=0
  bad=$(grep -cvE '"result": "(OK|EXPECTEDFAIL|SKIP)"' "$log" 2>/dev/null) || bad=0
  passed=$((passed + good))
  failed=$((failed + bad))
  [ "$bad" -eq 0 ] || note_failure "$(grep -vE '"result": "(OK|EXPECTEDFAIL|SKIP)"' "$log" |
    cut -d'"' -f4 | sed "s|^|FAILED in $1: |")"
  [ $((good + bad)) -gt 0 ] || count "no test ran in $1" 1
}

# Installs the packages of a list where they are missing.
needs() {
  # shellcheck disable=SC2086
  install_packages $1 && return 0
  count "installation of packages" 1
  return 1
}

# quietly LOG COMMAND...: runs a command, writes its output to the log, and prints the end of the log if the command
# fails.
quietly() {
  log=$1
  shift
  mkdir -p "$(dirname "$log")"
  "$@" >"$log" 2>&1 </dev/null && return 0
  code=$?
  tail -n 60 "$log"
  return "$code"
}

# set_up DIRECTORY OPTION...: sets up a build directory, also one that was set up before with other options. With
# the same options it does nothing: Meson 1.0 would reset the optimization to that of the build type, and rebuild all.
set_up() {
  dir=$1
  shift
  if [ -f "$dir/build.ninja" ]; then
    [ "$(cat "$dir/options.txt" 2>/dev/null)" != "$*" ] || return 0
    quietly "$dir/setup.log" meson setup --reconfigure "$dir" "$@"
  else
    quietly "$dir/setup.log" meson setup "$dir" "$@"
  fi && printf '%s\n' "$*" >"$dir/options.txt"
}

# run_tests DIRECTORY "TEST OPTIONS"
run_tests() {
  started=$(date +%s)
  rm -f "$1/meson-logs/testlog.json"
  # shellcheck disable=SC2086
  noting_errors meson test -C "$1" --print-errorlogs $2
  echo "Built and tested in $(($(date +%s) - started)) s"
  count_meson_tests "$1"
}

# test_chosen NAME "TEST OPTIONS": sets up build/NAME, and builds no more than the chosen tests need.
test_chosen() {
  if "set_up_$1"; then
    run_tests "build/$1" "$2"
  else
    count "setup of build/$1" 1
  fi
}

# build_ahead NAME "TEST OPTIONS": builds the same in the background, with the lowest priority. Tests of real processes
# mostly wait, so this uses idle time. The step itself reports errors, because it builds what is missing.
build_ahead() {
  # shellcheck disable=SC2086
  { "set_up_$1" && chrt --idle 0 meson test -C "build/$1" --wrapper true $2; } >/dev/null 2>&1 </dev/null &
}

step_format() {
  needs "$packages_to_format" || return
  git ls-files -co --exclude-standard -- '*.h' '*.cc' | xargs clang-format --dry-run -Werror
  count 'format' $?
}

# All builds compile many files together, which takes half the time.
in_units='-Dwerror=true -Dunity=on -Dunity_size=40'

set_up_release() {
  # shellcheck disable=SC2086
  set_up build/release $in_units --buildtype=release -Dtests=true -Dexamples=true
}

step_release() {
  needs "$packages_to_build $packages_to_test" || return
  set_up_release || { count 'setup of build/release' 1; return; }
  # Tests of real processes mostly wait. So they come first, and the other tests are compiled meanwhile.
  at_a_time="--timeout-multiplier=2 --num-processes $(($(nproc) + 1))"
  processes='--suite integration --suite tool --no-suite long'
  others='--no-suite integration --no-suite tool --no-suite long --no-suite files --no-suite planted --no-suite bench'
  ninja -C build/release apps/dhtd/dhtd apps/dht/dht examples/example_client examples/example_embedded_server \
    tests/integration/integration tests/bench/processes/move_bench </dev/null ||
    { count 'build of build/release' 1; return; }
  build_ahead release "$others"
  run_tests build/release "--no-rebuild $at_a_time $processes"
  echo 'Compiling the remaining tests'
  wait $!
  run_tests build/release "$at_a_time $others"
}

step_long() { needs "$packages_to_build $packages_to_test" && test_chosen release '--suite long'; }

step_files() { needs "$packages_to_build $packages_to_test" && test_chosen release '--suite files --suite planted'; }

under_sanitizers="$in_units --buildtype=plain -Doptimization=1 -Dexamples=false -Dbench=disabled"

# Builds with clang. The release build uses g++, so both compilers see every file. Planted bugs and checks of the sources
# are left to the release build.
#
# -g1: a sanitizer's report needs no more than line numbers. -O1: as the sanitizer's manual recommends.
# -fno-sanitize=vptr: this check opens pipes, and so reports false errors in the test that runs out of file descriptors.
set_up_asan() {
  # shellcheck disable=SC2086
  set_up build/asan $under_sanitizers --native-file tests/clang.ini -Dcpp_args='-g1 -fno-sanitize=vptr' \
    -Db_sanitize=address,undefined -Db_lundef=false -Dfuzz=true
}

set_up_tsan() {
  # shellcheck disable=SC2086
  set_up build/tsan $under_sanitizers -Dcpp_args=-g1 -Db_sanitize=thread
}

needs_clang() { needs "$packages_to_build $packages_to_test $packages_for_clang"; }

step_asan() {
  wait
  [ -z "$builds_ahead" ] || build_ahead tsan '--suite threads'
  needs_clang && test_chosen asan '--timeout-multiplier=8 --no-suite fuzz'
}

step_fuzz() { needs_clang && test_chosen asan '--suite fuzz'; }

# Runs only the programs with several threads: there are no data races in the others.
step_tsan() {
  wait
  needs "$packages_to_build $packages_to_test" && test_chosen tsan '--timeout-multiplier=8 --suite threads'
}

step_bench() {
  needs "$packages_to_build $packages_to_test $packages_to_load" || return
  test_chosen release '--suite bench'
  test_chosen release '--benchmark --verbose'
}

step_lint() {
  [ -f build/release/compile_commands.json ] || step_release
  check 'lint' sh tests/lint/check.sh
}

step_docs() {
  needs "$packages_for_docs" || return
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'the commands of the tutorial' \
    env PYTHONPATH=tests python3 -B tests/docs/check_commands.py libdht/doc/tutorial.md build/release
  doxygen libdht/doc/Doxyfile && [ -n "$(find build/api -name 'classdht_1_1*erver.html')" ]
  count 'the API reference' $?
}

step_rocksdb() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'other versions of RocksDB' sh tests/systems/rocksdb.sh
}

step_deploy() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'deploy' sh tests/deploy/check.sh
}

step_redis() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'redis' sh tests/redis/check.sh
}

step_security() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'security' sh tests/security/check.sh
}

step_ui() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'ui' sh tests/ui/check.sh
}

step_chaos() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'chaos' sh tests/chaos/check.sh
}

step_upgrade() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'upgrade' sh tests/upgrade/check.sh
}

step_package() {
  [ -x build/release/apps/dhtd/dhtd ] || step_release
  check 'package' sh tests/package/check.sh libraries
}

step_debian() {
  check 'debian' sh tests/package/check.sh debian
}

step_quickstart() {
  # The step "release" has compiled the same files with g++ and the optimizer. Do not repeat this.
  if [ -n "$builds_ahead" ]; then
    sh apps/quickstart.sh setup </dev/null
    count 'quickstart setup' $?
    export DHT_QUICKSTART_BUILD="$root/build/release"
  fi
  quietly build/quickstart.log sh apps/quickstart.sh
  count 'quickstart' $?
  check 'the commands of the README' env PYTHONPATH=tests python3 -B tests/docs/check_commands.py README.md \
    "${DHT_QUICKSTART_BUILD:-build/quick}" build/quickstart.log
  sh apps/quickstart.sh </dev/null >build/quickstart-again.log 2>&1 &&
    [ "$(grep -c 'is already running' build/quickstart-again.log)" -eq 3 ]
  count 'quickstart where it runs already' $?
  sh apps/quickstart.sh stop </dev/null
  count 'quickstart stop' $?
}

step_debian13() {
  # -O0 halves the time of the build, and shows as well that the code compiles and runs there.
  check 'debian13' env CXXFLAGS=-O0 sh tests/systems/debian13.sh
}

step_planted() {
  needs "$packages_to_build $packages_to_test" || return
  set_up build/planted --buildtype=release -Dtests=true -Dapps=false && sh tests/sim/planted/hunt.sh build/planted
  count 'every planted bug is found' $?
}

[ $# -gt 0 ] || set -- release
builds_ahead=
if [ "$*" = all ]; then
  set -- format release long lint docs deploy redis security ui chaos upgrade package quickstart asan tsan fuzz \
    debian debian13 files bench
  builds_ahead=yes
  needs_clang && build_ahead asan ''
fi
for step in "$@"; do
  case $step in
    format | release | long | lint | asan | tsan | fuzz | bench | deploy | redis | security | ui | package | quickstart) ;;
    docs | files | chaos | upgrade | debian | debian13 | planted | rocksdb) ;;
    *)
      echo "tests/run.sh: '$step' is not a step." \
        'Steps: format release long lint asan tsan fuzz bench deploy redis security ui chaos upgrade package quickstart' \
        'docs files debian debian13 all planted rocksdb' >&2
      exit 2
      ;;
  esac
done
run_started=$(date +%s)
step_times=
for step in "$@"; do
  say "$step"
  minutes=$((($(date +%s) - run_started) / 60))
  case $step in
    debian | debian13 | files | bench)
      if [ -n "$builds_ahead" ] && [ "$minutes" -ge 50 ]; then
        echo "Skipped, because $minutes minutes have passed. To run it: sh tests/run.sh $step"
        step_times="$step_times $step skipped,"
        continue
      fi
      ;;
  esac
  step_started=$(date +%s)
  "step_$step"
  step_times="$step_times $step $(($(date +%s) - step_started)) s,"
  echo "Step $step took $(($(date +%s) - step_started)) s"
done
[ "$failed" -eq 0 ] || say "Failures$failures"
say "All steps done:${step_times%,}"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
