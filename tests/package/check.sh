#!/bin/sh
# Checks the ways in which users get the libraries and the programs.
#
#   sh tests/package/check.sh [libraries] [debian]     by default both
#
# "libraries" needs the release build. Logs are in build/package. The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root" || exit 1
. tests/install.sh
work=$root/build/package

# check NAME COMMAND...
check() {
  name=$1 started=$(date +%s)
  shift
  "$@" >"$work/$name.log" 2>&1 && echo "$name: OK, $(($(date +%s) - started)) s" && return 0
  tail -n 100 "$work/$name.log"
  echo "$name: FAILED"
  return 1
}

# g++ has built the static libraries, and clang builds the shared ones. Each way is tried with both kinds of libraries
# and both compilers. Meson with g++ is a test of the release build.
check_libraries() {
  static=build/release shared=$work/subproject/build
  rm -rf "$work/subproject" "$work/fetch-content"
  check subproject-clang env CC=clang CXX=clang++ sh tests/consumer/subproject.sh "$work/subproject" &&
    check fetch-content-clang env CC=clang CXX=clang++ sh tests/consumer/fetch_content.sh "$work/fetch-content" &&
    check cmake-static-gcc env CXX=g++ sh tests/consumer/run.sh "$static" cmake &&
    check cmake-shared-clang env CXX=clang++ sh tests/consumer/run.sh "$shared" cmake &&
    check pkg-config-static-clang env CXX=clang++ sh tests/consumer/run.sh "$static" pkg-config &&
    check pkg-config-shared-gcc env CXX=g++ sh tests/consumer/run.sh "$shared" pkg-config
}

# Makes a system with only apt, systemd and the package's declared dependencies: the machines have no internet.
# It has this machine's release, because the package depends on the libraries of that release.
make_bare_system() {
  rm -rf --one-file-system "$work/system"
  dependencies=$(dpkg-deb --field "$1" Depends | sed 's/ ([^)]*)//g; s/ |[^,]*//g')
  unshare --mount mmdebstrap --variant=apt --include="systemd, $dependencies" --dpkgopt=force-unsafe-io \
    "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$work/system"
}

check_debian() {
  rm -rf "$work/debian"
  # -O1 compiles faster than Debian's -O2, and keeps the hardening that needs the optimizer.
  check debian-package env DEB_CXXFLAGS_APPEND=-O1 sh apps/dhtd/debian/build.sh "$work/debian" || return
  if ! unshare --mount --net true 2>/dev/null; then
    echo 'The package was built, but not installed: containers need root, with the right to make namespaces.'
    return
  fi
  check bare-system make_bare_system "$work"/debian/dhtd_*.deb &&
    check cluster sh tests/package/cluster.sh "$work"/debian/dhtd_*.deb "$work/system"
}

[ $# -gt 0 ] || set -- libraries debian
[ "$(id -u)" -eq 0 ] || packages_to_boot=
# shellcheck disable=SC2086
install_packages $packages_to_build $packages_for_clang $packages_to_consume $packages_to_package $packages_to_boot ||
  exit 1
mkdir -p "$work"
failed=0
for part in "$@"; do "check_$part" || failed=1; done
exit "$failed"
