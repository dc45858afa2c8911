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
. "$root/tests/install.sh"
tools=$root/build/lint
ruff_version=0.16.9

# Debian has no ruff. Prefers the pinned version, because another version may have other findings.
provide_ruff() {
  prefix=$tools/ruff-$ruff_version
  PATH=$prefix/bin:$PATH
  [ "$(ruff --version 2>/dev/null)" != "ruff $ruff_version" ] || return 0
  if command -v micromamba >/dev/null; then
    echo "Installing with micromamba into $prefix: ruff $ruff_version"
    # The program ruff does not need the Python that its package depends on.
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge --no-deps \
      "ruff=$ruff_version" </dev/null && hash -r && return 0
    echo "micromamba could not install ruff $ruff_version from conda-forge." >&2
  fi
  if ! command -v ruff >/dev/null; then
    echo "ruff is missing, and Debian 12 has no package of it. Put ruff $ruff_version into the PATH" \
      "(pipx install ruff==$ruff_version), or install micromamba, with which this script installs ruff." >&2
    return 1
  fi
  echo "Using $(ruff --version). CI uses $ruff_version, whose findings may differ."
}

# clang-tidy also reads the benchmark that a build without hiredis leaves out.
install_packages clang-tidy git libhiredis-dev mypy python3 shellcheck || exit 1
# The version of eslint must run on the Node.js 18 of Debian 12.
install_npm_packages "$root/tests/lint" "$tools" || exit 1
provide_ruff || exit 1
export PATH="$tools/node_modules/.bin:$PATH" NODE_PATH="$tools/node_modules"

failed=0
python3 -B "$root/tests/lint/lint.py" --build "${LINT_BUILD:-$root/build/release}" -- "$@" || failed=1
[ $# -gt 0 ] || python3 -B "$root/tests/lint/self_test.py" || failed=1
exit "$failed"
