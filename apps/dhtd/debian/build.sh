#!/bin/sh
# Builds the Debian package of dhtd and dht. Needs root or sudo only to install missing build tools.
#
#   sh apps/dhtd/debian/build.sh [DIRECTORY]     where the package is put; by default build/debian
#
# Debian's tools want debian/ at the top of the sources, so the sources are copied into a scratch tree.
# DEB_BUILD_OPTIONS has its usual meaning, such as "noopt parallel=1". "nopgo" leaves out profile-guided
# optimization, which halves the time of the build. DHTD_BUILD may name a finished Meson build of this tree with
# --prefix=/usr, by its absolute path. Its programs are then packaged as they are.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../../.." && pwd)
output=$(realpath -m -- "${1:-$root/build/debian}")
tree=$output/dhtd-scratch
cd "$root"
. tests/install.sh
# shellcheck disable=SC2086
install_for_build $packages_to_package

version=$(sed -n "s/^  version: '\(.*\)',$/\1/p" meson.build)
changed=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
rm -rf "$tree"
mkdir -p "$tree"
cp -R meson.build meson_options.txt ./*.md apps examples libdht apps/dhtd/debian "$tree"
cd "$tree"

cat >debian/changelog <<END
dhtd ($version-1) unstable; urgency=medium

  * Package of libdht $version.

 -- $(sed -n 's/^Maintainer: //p' debian/control)  $(date -u -R -d "@$changed")
END
for package in libasio-dev libcli11-dev nlohmann-json3-dev "$llhttp_package"; do
  printf '\n== %s\n\n' "$package"
  cat "/usr/share/doc/$package/copyright"
done >>debian/copyright

echo "Building the package (some minutes); the log is $output/build.log"
dpkg-buildpackage --build=binary --no-sign >"$output/build.log" 2>&1 || { tail -n 40 "$output/build.log" >&2; exit 1; }
rm -rf "$tree"
echo "Built $output/dhtd_$version-1_$(dpkg --print-architecture).deb"
