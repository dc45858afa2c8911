#!/bin/sh
# Builds the libraries as a user does by default: each file of libdht by itself, and the others in small units.
#
#   sh tests/structure/check_files.sh BUILD_DIRECTORY [NINJA_OPTION...]
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=$(realpath -m -- "$1")
cd "$root" # Meson 1.0 rewrites the log of a ninja in its working directory
shift
[ -f "$build/build.ninja" ] ||
  meson setup "$build" "$root" --buildtype=plain -Dwerror=true -Dapps=false -Dtests=false -Dexamples=false
ninja -C "$build" build.ninja
ninja -C "$build" -j "$(nproc)" "$@"
