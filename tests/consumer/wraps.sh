#!/bin/sh
# Checks that a build with the wraps of fmt and spdlog installs no file of theirs, and that programs then need no fmt.
#
#   sh tests/consumer/wraps.sh
#
# Nothing is downloaded, and the test reads the plan of the build, so empty files stand for the sources of both.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() { echo "FAILED: $*" >&2; exit 1; }

cd "$work"
cp -R "$root/meson.build" "$root/meson_options.txt" "$root/libdht" "$root/apps" .
for library in fmt spdlog; do
  wrap=$root/subprojects/$library.wrap
  grep -qx "patch_directory = $library" "$wrap" || fail "the wrap of $library does not use our build file"
  sources=subprojects/$(sed -n 's/^directory = //p' "$wrap")
  mkdir -p "$sources/include" "$sources/src"
  touch "$sources/src/format.cc" "$sources/src/os.cc"
  cp "$root/subprojects/packagefiles/$library/meson.build" "$sources"
  cp "$wrap" subprojects
done
meson setup build --wrap-mode=nodownload --force-fallback-for=fmt -Dtests=false -Dexamples=false
grep -q 'subprojects/spdlog' build/build.ninja || fail "dhtd uses the system's spdlog, which has another fmt"

meson introspect --installed build >installed
if grep -oE '"[^"]*(libfmt|/fmt|spdlog)[^"]*"' installed; then fail 'these files are installed'; fi
if grep -iE '^(Libs|Requires|Cflags).*fmt' build/meson-private/dht*.pc; then fail 'pkg-config asks for fmt'; fi
if grep '^_dht_import(.*fmt' build/libdht/cmake/dht-config.cmake; then fail 'CMake asks for fmt'; fi
for library in libdht.a libdht-client.a; do
  ninja -C build -t query "libdht/$library" | grep -q 'format\.cc\.o' || fail "$library does not contain fmt"
done
