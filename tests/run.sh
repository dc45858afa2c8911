#!/bin/sh
# Builds and runs the tests, and installs the Debian packages that they need.
#
#   sh tests/run.sh               a first check: unit tests, scenarios, a short campaign, some real processes
#   sh tests/run.sh all           all that must hold before a change is accepted
#   sh tests/run.sh prerelease    the checks that are too slow for each change
#   sh tests/run.sh --help        the single steps
#
# Everything is built under build/. The last line is "N passed, N failed, N skipped".
set -u
cd "$(dirname -- "$0")/.." || exit 1
. tests/install.sh
command -v python3 >/dev/null || install_packages python3 || exit 1
exec python3 -B tests/runner/main.py "$@"
