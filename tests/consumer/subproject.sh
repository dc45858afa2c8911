#!/bin/sh
# Builds and runs programs that have libdht as a Meson subproject, from the wrap that the manual shows.
#
#   sh tests/consumer/subproject.sh DIRECTORY     a new directory; CXX names the compiler
#
# Afterwards DIRECTORY/build is a finished build of the shared libraries.
set -eu
[ $# -eq 1 ] || { echo 'usage: sh tests/consumer/subproject.sh DIRECTORY' >&2; exit 2; }
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
mkdir "$1"
cd "$1"
cp "$root"/tests/consumer/program/* .
url=$(sh "$root/tests/consumer/repository.sh" repository)
mkdir subprojects
sed -n "/^    \[wrap-git\]/,/^    dependency_names/{s/^    //; s|= URL|= $url|; p}" "$root/libdht/doc/reference/install.md" \
  >subprojects/libdht.wrap

# The libraries are static by default. The shared libdht is then linked from the same object files.
meson setup build --buildtype=plain -Dunity=subprojects -Dunity_size=100 --force-fallback-for=libdht
meson test -C build --print-errorlogs program
meson configure build -Dlibdht:default_library=shared
ninja -C build
meson test -C build --print-errorlogs
objdump -p build/program | grep -E 'NEEDED +libdht\.so\.[0-9.]+$'
