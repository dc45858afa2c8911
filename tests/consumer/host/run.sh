#!/bin/sh
# Builds host.cc with the newest Asio and fmt, and runs it with the installed libraries, static and shared.
#
#   sh tests/consumer/host/run.sh BUILD_DIR NEWEST SHARED_DIR
#
# NEWEST is the prefix of that Asio and fmt. SHARED_DIR has the shared libraries of the build's objects.
set -eu
[ $# -eq 3 ] || { echo 'usage: sh tests/consumer/host/run.sh BUILD_DIR NEWEST SHARED_DIR' >&2; exit 2; }
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
newest=$2
[ -f "$newest/include/asio.hpp" ] || { echo "SKIPPED: no Asio in $newest; tests/provide.sh needs micromamba"; exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() { echo "FAILED: $*" >&2; exit 1; }

DESTDIR=$work meson install -C "$1" --no-rebuild --quiet
pc=$(find "$work" -name dht.pc)
sed -i "s|^prefix=|prefix=$work|" "${pc%/*}"/dht*.pc
export PKG_CONFIG_PATH="$newest/lib/pkgconfig:${pc%/*}"
libdir=$(pkg-config --variable=libdir dht)
shared=$(realpath "$3")
cd "$work"
localedef -i tr_TR -f UTF-8 "$work/tr_TR.UTF-8"
export LOCPATH="$work"

if grep -hoE -- '-D\S+' "${pc%/*}"/dht*.pc | grep -vx -- -DASIO_HAS_CO_AWAIT; then fail 'programs get these macros'; fi
cflags="-std=c++20 -Wall -Wextra -isystem $newest/include $(pkg-config --cflags dht-server dht-rocksdb)"
# shellcheck disable=SC2086
c++ $cflags -Werror -DFMT_HEADER_ONLY -c "$here/host.cc" -o host.o

# shellcheck disable=SC2086
LC_ALL=C c++ $cflags -fsyntax-only "$here/misuse.cc" 2>messages && fail 'misuse.cc compiles'
sed -n 's|^  .*  // ||p' "$here/misuse.cc" | while read -r text; do
  grep -E 'error|warning' messages | grep -qF "$text" || { cat messages; fail "the compiler does not say: $text"; }
done

# run_host KIND
run_host() {
  # shellcheck disable=SC2046
  c++ host.o $(pkg-config --libs dht-server dht-rocksdb) -Wl,-rpath,"$libdir" -o "host-$1"
  for check in libraries locale descriptors fork signals exit; do
    echo "$1: $check"
    mkdir "$1-$check"
    (cd "$1-$check" && timeout 120 "../host-$1" "$check") || fail "$check, with the $1 libraries"
  done
}
run_host static
cp -P "$shared"/libdht*.so "$libdir"
run_host shared
objdump -p host-shared | grep -q 'NEEDED.*libdht-server' || fail 'the program has not used the shared libraries'
if nm -DC --defined-only "$libdir"/*.so | grep -E ' [TW] (\S+ )?(asio|fmt|CLI|nlohmann)::| llhttp_' | grep -v dht; then
  fail 'the shared libraries export these functions of other libraries'
fi

# With the Asio of the build, the shared library runs on the program's loop.
# shellcheck disable=SC2046
c++ -std=c++20 "$here/../program/program.cc" $(pkg-config --cflags --libs dht) -Wl,-rpath,"$libdir" -o own-loop
timeout 120 ./own-loop
