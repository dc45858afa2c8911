#!/bin/sh
# Builds the libraries as a user does by default: each file of libdht by itself, and the others in small units.
#
#   sh tests/structure/check_files.sh BUILD_DIRECTORY
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
[ -f "$1/build.ninja" ] ||
  meson setup "$1" "$root" --buildtype=plain -Dwerror=true -Dapps=false -Dtests=false -Dexamples=false
ninja -C "$1" -j "$(nproc)"
