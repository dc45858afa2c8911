#!/bin/sh
# Builds and runs the tests, and installs the Debian packages that they need.
#
#   sh tests/run.sh                 a first check: unit tests, scenarios, a short campaign, some real processes
#   sh tests/run.sh all             all that must hold before a change is accepted
#   sh tests/run.sh changed BASE    the same, and the slow checks for the files that differ from the commit BASE
#   sh tests/run.sh prerelease      the checks that are too slow for each change; resumes where it has stopped
#   sh tests/run.sh --help          the single steps
#
# Everything is built under build/. The last line is "N passed, N failed, N skipped".
set -u
cd "$(dirname -- "$0")/.." || exit 1
. tests/install.sh
has_python() { python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; }
has_python || { sh tests/provide.sh && has_python; } ||
  { echo 'No test was run. The tests need Python 3.11 or newer as python3.' >&2 && exit 1; }
exec python3 -B tests/runner/main.py "$@"
