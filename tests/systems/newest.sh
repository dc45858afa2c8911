#!/bin/sh
# Compiles the libraries, the server and the tool with conda-forge's newest g++, Meson and libraries. To save time, the
# compiler only checks the code, and nothing is linked.
#
#   sh tests/provide.sh newest && sh tests/systems/newest.sh
#
# Needs micromamba. llhttp and Lua 5.1 come from the system. JOBS limits the parallel jobs.
set -eu
cd "$(dirname -- "$0")/../.."
command -v micromamba >/dev/null || {
  echo 'SKIPPED: micromamba is missing. Install it from https://mamba.readthedocs.io'
  exit 77
}
packages=$PWD/build/newest_packages
work=$PWD/build/newest_check
[ -f "$packages/complete" ] || {
  echo "The packages are missing in $packages. Install them: sh tests/provide.sh newest" >&2
  exit 1
}
rm -rf "$work"
mkdir -p "$work/include"

# add_package NAME VERSION CFLAGS: lets Meson find the headers of a library.
add_package() {
  printf 'libdir=%s\nName: %s\nDescription: headers\nVersion: %s\nCflags: %s\n' "$work" "$1" "$2" "$3" >"$work/$1.pc"
}

for prefix in "$packages"/libraries/*; do
  package=${prefix##*/}
  version=$(basename "$prefix/conda-meta/$package"-[0-9]*.json | cut -d- -f2)
  echo "== $package $version"
  case $package in
    cli11) add_package CLI11 "$version" "-isystem$prefix/include" ;;
    libjemalloc) add_package jemalloc "$version" "-isystem$prefix/include" ;;
    spdlog) add_package spdlog "$version" "-isystem$prefix/include -DSPDLOG_COMPILED_LIB -DSPDLOG_FMT_EXTERNAL" ;;
    *) add_package "$package" "$version" "-isystem$prefix/include" ;;
  esac
done
ln -s /usr/include/lua5.1/* /usr/include/*/lua5.1-deb-multiarch.h "$work/include"
add_package lua5.1-c++ 5.1 "-isystem$work/include"
if [ -f /usr/include/llhttp.h ]; then
  ln -s /usr/include/llhttp.h "$work/include"
  add_package libllhttp 9 "-isystem$work/include"
fi

tools=$packages/tools/bin
CC=$tools/gcc CXX=$tools/g++ PKG_CONFIG_LIBDIR=$work PKG_CONFIG_PATH='' "$tools/meson" setup "$work/build" \
  --wrap-mode=nofallback --buildtype=plain -Dwerror=true -Dunity=on -Dunity_size=100 -Dtests=false -Dexamples=false \
  -Dapps=true -Drocksdb=enabled -Dlua=enabled -Dtls=enabled -Djemalloc=enabled
cd "$work/build"
ninja libdht/server/src/ui/ui_files.cc
ninja -t commands | grep -F -- ' -c ' | sed 's/$/ -fsyntax-only/' >units
xargs -a units -d '\n' -n 1 -P "${JOBS:-$(nproc)}" sh -c
echo "$(wc -l <units) units compile."
