#!/bin/sh
# Checks the page at /ui/ in a real browser, with real nodes. Screenshots and logs are left in build/ui.
#
#   sh tests/ui/check.sh [DHTD]     by default the server of the release build
#
# CHROMIUM may name the browser. The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
dhtd=$(realpath -m -- "${1:-$root/build/release/apps/dhtd/dhtd}")
cd "$root" || exit 1
. tests/install.sh
built=$root/build/ui

[ -x "$dhtd" ] || { echo "There is no $dhtd. Build it first: sh tests/run.sh release" >&2; exit 1; }
# shellcheck disable=SC2086
[ -n "${CHROMIUM:-}" ] || install_packages $packages_for_ui || exit 1
# The version of playwright-core must run on the Node.js 18 of Debian 12.
install_npm_packages tests/ui "$built" || exit 1
rm -rf "$built/nodes" "$built/screenshots"

DHTD=$dhtd UI_OUTPUT=$built CHROMIUM=${CHROMIUM:-$(command -v chromium)} node --test-reporter=spec tests/ui/all.mjs
