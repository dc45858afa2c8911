#!/bin/sh
# Checks one way in which users get the libraries or the programs. `sh tests/provide.sh package` installs the tools.
#
#   sh tests/package/check.sh subproject        a Meson subproject, and then programs with its shared libraries
#   sh tests/package/check.sh fetch_content     CMake's FetchContent
#   sh tests/package/check.sh debian [BUILD]    the Debian package, and as root a cluster from it
#   sh tests/package/check.sh first_year BUILD  the same package through an operator's first year
#
# The package is profile-guided, or is made from the finished build BUILD. The exit code is 0 if all checks passed, and
# 77 if the package could not be installed.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=${2:+$(realpath -- "$2")}
cd "$root"
work=$root/build/package/${1:-}${build:+-prebuilt}

check_subproject() {
  CC=clang-22 CXX=clang++-22 sh tests/consumer/subproject.sh "$work"
  CXX=clang++-22 sh tests/consumer/run.sh "$work/build" cmake
  CXX=g++ sh tests/consumer/run.sh "$work/build" pkg-config
}

check_fetch_content() { CC=clang-22 CXX=clang++-22 sh tests/consumer/fetch_content.sh "$work"; }

# Makes a system with only apt, the packages $2 and the package's declared dependencies: the machines have no internet.
# It has this machine's release, because the package depends on the libraries of that release.
make_bare_system() {
  dependencies=$(dpkg-deb --field "$1" Depends | sed 's/ ([^)]*)//g; s/ |[^,]*//g')
  unshare --mount mmdebstrap --variant=apt --include="$2, $dependencies" --dpkgopt=force-unsafe-io \
    "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$work/system"
}

check_manual_links() {
  dpkg-deb --extract "$1" "$work/files"
  grep -roE --include='*.md' '\]\([-.[:alnum:]_]+/[^)#]*' "$work/files" >"$work/links"
  while IFS=: read -r page link; do
    [ -e "${page%/*}/${link#??}" ] || { echo "$page links to ${link#??}, which the package lacks" >&2 && exit 1; }
  done <"$work/links"
}

# try_package SCRIPT SERVICES
try_package() {
  DHTD_BUILD=$build sh apps/dhtd/debian/build.sh "$work"
  check_manual_links "$work"/dhtd_*.deb
  if ! unshare --mount --net true 2>/dev/null; then
    echo 'SKIPPED: the package was built, but not installed: containers need root, with the right to make namespaces.'
    exit 77
  fi
  make_bare_system "$work"/dhtd_*.deb "$2"
  sh "tests/package/$1" "$work"/dhtd_*.deb "$work/system"
}

check_debian() { try_package cluster.sh systemd; }
check_first_year() { try_package first_year.sh 'systemd, openssh-server'; }

case ${1:-} in
  subproject | fetch_content | debian | first_year) ;;
  *) echo 'usage: sh tests/package/check.sh subproject | fetch_content | debian [BUILD] | first_year BUILD' >&2 && exit 2 ;;
esac
rm -rf --one-file-system "$work"
mkdir -p "$root/build/package"
"check_$1"
