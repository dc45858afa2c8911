#!/bin/sh
# Checks the page at /ui/ in a real browser, with real nodes. Screenshots and logs are left in build/ui.
#
#   sh tests/ui/check.sh [DHTD]     by default the server of the release build
#
# UI_FORM=short runs only the tests of the step ui, and UI_FORM=long those of ui_long.
# UI_FORM=pictures runs no test, but replaces the manual's pictures of the page.
# CHROMIUM may name the browser. The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
dhtd=$(realpath -m -- "${1:-$root/build/release/apps/dhtd/dhtd}")
cd "$root" || exit 1
built=$root/build/ui

[ -x "$dhtd" ] || { echo "There is no $dhtd. Build it first: sh tests/run.sh" >&2; exit 1; }
sh tests/provide.sh ui || exit 1
rm -rf "$built/nodes" "$built/screenshots"
program=tests/ui/all.mjs
[ "${UI_FORM:-}" != pictures ] || program=tests/ui/pictures.mjs

DHTD=$dhtd UI_OUTPUT=$built CHROMIUM=${CHROMIUM:-$(command -v chromium)} node --test-reporter=spec "$program"
