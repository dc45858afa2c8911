#!/bin/sh
# Installs the libraries into a temporary directory. Then builds and runs programs with them, as users do.
#
#   sh tests/consumer/run.sh BUILD_DIR meson|cmake|pkg-config
#
# BUILD_DIR is a finished build of libdht. CXX names the compiler of the programs. cmake and pkg-config need a build
# with all optional libraries.
set -eu
usage() { echo 'usage: sh tests/consumer/run.sh BUILD_DIR meson|cmake|pkg-config' >&2; exit 2; }
[ $# -eq 2 ] || usage
program=$(CDPATH='' cd -- "$(dirname -- "$0")/program" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export XDG_STATE_HOME="$work/state"

DESTDIR=$work meson install -C "$1" --no-rebuild --quiet
pc=$(find "$work" -name dht.pc)
[ -n "$pc" ] || { echo "the installation has no dht.pc" >&2; exit 1; }
# The .pc files name the prefix that the build was configured for, not the directory of this test.
sed -i "s|^prefix=|prefix=$work|" "${pc%/*}"/dht*.pc
export PKG_CONFIG_PATH="${pc%/*}"

# run_with_pkg_config PROGRAM LIBRARY
run_with_pkg_config() {
  # shellcheck disable=SC2046
  ${CXX:-c++} -std=c++20 -Wall -Wextra -Werror "$program/$1.cc" $(pkg-config --cflags --libs "$2") -o "$work/$1"
  LD_LIBRARY_PATH=$(pkg-config --variable=libdir dht) "$work/$1"
}

case $2 in
  meson)
    env -C "$work" meson setup build "$program" --buildtype=plain
    meson test -C "$work/build" --print-errorlogs
    ;;
  cmake)
    cmake -DWORK="$work/versions" -P "$program/../later_versions.cmake"
    cmake -G Ninja -S "$program" -B "$work/build" -DCMAKE_PREFIX_PATH="$(pkg-config --variable=prefix dht)"
    cmake --build "$work/build"
    ctest --test-dir "$work/build" --output-on-failure --no-tests=error
    ;;
  pkg-config)
    run_with_pkg_config program dht
    run_with_pkg_config program_test dht-testing
    run_with_pkg_config program_durable dht-rocksdb
    run_with_pkg_config program_secret dht-gnutls
    run_with_pkg_config program_server dht-server
    ;;
  *) usage ;;
esac
