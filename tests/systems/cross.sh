#!/bin/sh
# Builds libdht for another system, with the C libraries and the libc++ of zig.
#
#   sh tests/systems/cross.sh macos              links the libraries and some examples; runs nothing
#   sh tests/systems/cross.sh arm64 [TEST...]    with musl: compiles the server, and runs the unit tests under qemu
#
# Needs micromamba. The builds are in build/systems, and are incremental. JOBS limits the parallel jobs.
set -eu
cd "$(dirname -- "$0")/../.."
case ${1:-} in
  macos) target=aarch64-macos system=darwin ;;
  arm64) target=aarch64-linux-musl system=linux ;;
  *) echo 'usage: sh tests/systems/cross.sh macos | arm64 [TEST...]' >&2 && exit 2 ;;
esac
command -v micromamba >/dev/null || {
  echo 'SKIPPED: micromamba is missing. Install it from https://mamba.readthedocs.io'
  exit 77
}
step=$1
shift
work=$PWD/build/systems
tools=$work/tools
sysroot=$work/$step-sysroot
build=$work/$step
jobs=${JOBS:-$(nproc)}
export ZIG_GLOBAL_CACHE_DIR="$work/cache" ZIG_LOCAL_CACHE_DIR="$work/cache"

fmt_version=12.2.0

# The libraries have conda-forge's latest versions, which may be older than those of the wraps.
# Debian 12's Meson does not know the linker of zig.
provide_tools() {
  sh tests/provide.sh "$step"
  set -- zig=0.15.2 meson=1.12.0 asio=1.36.0 doctest=2.5.2 "fmt=$fmt_version"
  spdlog=spdlog=1.17.0
  [ "$(cat "$tools/packages" 2>/dev/null)" != "$* $spdlog" ] || return 0
  rm -rf "$work"
  micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge "$@" </dev/null
  # The package asks for the fmt of its binary, but only its headers are used.
  micromamba create --quiet --yes --prefix "$work/spdlog" --override-channels --channel conda-forge --no-deps \
    "$spdlog" </dev/null
  echo "$* $spdlog" >"$tools/packages"
}

# add_package NAME VERSION CFLAGS HEADER...: lets the cross build find these headers, without those of glibc.
add_package() {
  printf 'libdir=%s\nName: %s\nDescription: headers\nVersion: %s\nCflags: -isystem%s %s\n' \
    "$sysroot/lib" "$1" "$2" "$sysroot/include" "$3" >"$sysroot/$1.pc"
  shift 3
  ln -sf "$@" "$sysroot/include"
}

# set_up OPTION...
set_up() {
  add_package asio 1 '' "$tools/include/asio" "$tools/include/asio.hpp"
  add_package doctest 2 '' "$tools/include/doctest"
  add_package fmt "$fmt_version" -DFMT_HEADER_ONLY "$tools/include/fmt"
  if [ -f "$build/build.ninja" ]; then
    # `meson compile` looks up its targets before it regenerates the build, so it would miss a renamed library.
    ninja -C "$build" build.ninja
    return
  fi
  # Meson asks for thin archives (T), which zig cannot link.
  cat >"$sysroot/ar.sh" <<END
mode=\${1%T} && shift
exec '$tools/bin/zig' ar "\$mode" "\$@"
END
  cat >"$sysroot/cross.ini" <<END
[constants]
zig = '$tools/bin/zig'
flags = ['-target', '$target', '-g0', '-fno-sanitize=undefined']

[binaries]
c = [zig, 'cc'] + flags
cpp = [zig, 'c++'] + flags
ar = ['sh', '$sysroot/ar.sh']
ranlib = [zig, 'ranlib']
pkg-config = 'pkg-config'
$([ "$system" != linux ] || echo "exe_wrapper = 'qemu-aarch64'")

[properties]
pkg_config_libdir = '$sysroot'

[host_machine]
system = '$system'
cpu_family = 'aarch64'
cpu = 'aarch64'
endian = 'little'
END
  "$tools/bin/meson" setup "$build" --cross-file="$sysroot/cross.ini" --wrap-mode=nofallback --buildtype=plain \
    -Doptimization=0 -Dunity=on -Dunity_size=100 "$@"
}

check_macos() {
  # macOS has this library, but zig lacks its description.
  mkdir -p "$sysroot/lib"
  cat >"$sysroot/lib/libiconv.tbd" <<END
--- !tapi-tbd
tbd-version: 4
targets: [ arm64-macos ]
install-name: '/usr/lib/libiconv.2.dylib'
exports:
  - targets: [ arm64-macos ]
    symbols: [ _iconv, _iconv_close, _iconv_open ]
...
END
  # The shared libraries show that no symbol is missing, even if no example uses it.
  set_up -Ddefault_library=shared -Dexamples=true -Dcpp_link_args="-L$sysroot/lib"
  "$tools/bin/meson" compile -C "$build" -j "$jobs" dht-testing example_client example_own_loop example_three_lines
}

check_arm64() {
  # The server is not linked, so the headers of its libraries are enough.
  add_package CLI11 2 '' /usr/include/CLI
  add_package gnutls 3.7 '' /usr/include/gnutls
  add_package lua5.1-c++ 5.1 '' /usr/include/lua5.1/* /usr/include/*/lua5.1-deb-multiarch.h
  add_package nlohmann_json 3 '' /usr/include/nlohmann
  [ ! -f /usr/include/llhttp.h ] || add_package libllhttp 9 '' /usr/include/llhttp.h
  # Threads get musl's usual stack of 128 KiB. zig would ask for a larger one.
  set_up -Dapps=false -Dexamples=false -Dserver=enabled -Dlua=enabled -Dtls=disabled -Dprivate_asio=false \
    -Dcpp_link_args=-Wl,-z,stack-size=131072
  "$tools/bin/meson" compile -C "$build" -j "$jobs" dht-server
  # Only this file uses spdlog. As with the wrap, only its headers are used.
  ln -sf "$work/spdlog/include/spdlog" "$sysroot/include"
  "$tools/bin/zig" c++ -target "$target" -std=c++23 -g0 -DSPDLOG_FMT_EXTERNAL -isystem "$sysroot/include" \
    -Ilibdht/include -Ilibdht/server/include -c apps/dhtd/log.cc -o "$build/log.o"

  slow_files=$(grep '\.cc$' tests/systems/slow_cases.txt | paste -sd,)
  slow_cases=$(grep -v -e '^#' -e '\.cc$' tests/systems/slow_cases.txt | paste -sd,)
  [ $# -gt 0 ] || set -- --suite=unit
  "$tools/bin/meson" test -C "$build" -j "$jobs" --setup=isolated --timeout-multiplier=30 --print-errorlogs \
    --test-args="'--source-file-exclude=$slow_files' '--test-case-exclude=$slow_cases'" "$@"
}

mkdir -p build
(
  flock 9
  provide_tools
) 9>build/systems.lock
mkdir -p "$sysroot/include"
if [ "$step" = macos ]; then check_macos; else check_arm64 "$@"; fi
