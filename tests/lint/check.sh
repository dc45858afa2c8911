#!/bin/sh
# Checks new files with clang-tidy, shellcheck, ruff, eslint and mypy. exempt.txt lists the files that are not new.
#
#   sh tests/lint/check.sh             all new files, and the self-test of these checks
#   sh tests/lint/check.sh FILE...     only these files
#
# clang-tidy takes its compiler options from build/release, or from the build directory that LINT_BUILD names. That
# directory must be set up, but need not be built. The exit code is 0 if there is no finding.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
tools=$root/build/lint
sh "$root/tests/provide.sh" lint || exit 1
export PATH="$tools/ruff/bin:$tools/node_modules/.bin:$PATH" NODE_PATH="$tools/node_modules"

failed=0
python3 -B "$root/tests/lint/lint.py" --build "${LINT_BUILD:-$root/build/release}" -- "$@" || failed=1
[ $# -gt 0 ] || python3 -B "$root/tests/lint/self_test.py" || failed=1
exit "$failed"
