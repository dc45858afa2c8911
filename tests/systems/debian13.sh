#!/bin/sh
# Runs apps/quickstart.sh in a bare Debian 13 with GCC 16: it installs its packages, builds, starts three nodes and
# stops them.
#
#   sh tests/systems/debian13.sh
#
# CXXFLAGS is passed to the build.
# Without root or micromamba the check is skipped (exit code 77). The system is in build/debian13, and is removed when
# the check has passed.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
# shellcheck source=/dev/null
. tests/install.sh
work=$root/build/debian13
system=$work/system
gcc=$work/gcc

fail() {
  echo "debian13: FAILED: $*" >&2
  exit 1
}

# Prints the Debian mirror of this machine's apt. If it prints nothing, mmdebstrap uses its default.
host_mirror() {
  # shellcheck disable=SC2016  # apt expands the field
  apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | grep -E '^https?://' | head -n 1
}

# Prints the options of this machine's apt that access to the mirror may depend on.
host_apt_options() {
  apt-config dump | grep -iE '^Acquire::(https?::Proxy|Check-Valid-Until|Check-Date|Retries)' || true
}

make_bare_system() {
  rm -rf --one-file-system "$system"
  host_apt_options >"$work/apt.conf"
  mirror=$(host_mirror)
  unshare --mount mmdebstrap --quiet --variant=apt --aptopt="$work/apt.conf" --dpkgopt=force-unsafe-io \
    trixie "$system" ${mirror:+"$mirror"} </dev/null || fail 'mmdebstrap could not make the system'
  cp /etc/hosts "$system/etc/hosts"
}

# in_system host|loopback SCRIPT: runs a shell script in the system's checkout, with this machine's network or with a
# loopback interface of its own. No mount and no process outlives the script.
in_system() {
  own_network=
  [ "$1" = host ] || own_network=--net
  # shellcheck disable=SC2016  # the inner shell expands its arguments
  unshare --mount --pid --kill-child --mount-proc="$system/proc" ${own_network:+"$own_network"} sh -ec '
    [ -z "$1" ] || ip link set lo up
    mount --rbind /dev "$2/dev"
    shift
    exec chroot "$@"' sh "$own_network" "$system" \
    env -i --chdir=/src HOME=/root PATH="$gcc/bin:/usr/sbin:/usr/bin" CXXFLAGS="${CXXFLAGS:-}" \
    ${http_proxy:+"http_proxy=$http_proxy"} ${https_proxy:+"https_proxy=$https_proxy"} sh -ec "$2" </dev/null
}

# Only this part needs the network: the quickstart installs its packages.
set_up() {
  make_bare_system
  # The compiler must have the same path in the system.
  rm -rf "$gcc"
  sh tests/install_gcc.sh "$gcc"
  mkdir -p "$system/src" "$system$work"
  mv "$gcc" "$system$gcc"
  tar -xf "$work/checkout.tar" -C "$system/src"
  in_system host 'sh apps/quickstart.sh setup' || fail 'the quickstart could not set up its build'
}

check() {
  set_up
  in_system loopback '
    sh apps/quickstart.sh
    build/quick/apps/dht/dht status --wait healthy --members 3 --timeout 60
    build/quick/apps/dht/dht get greeting | grep -x "Hello from b"
    sh apps/quickstart.sh stop' || fail "the quickstart failed; its logs are in $system/src/build"
  rm -rf --one-file-system "$system"
  echo 'debian13: OK'
}

if [ "$(id -u)" -ne 0 ] || ! unshare --mount --net true 2>/dev/null; then
  echo 'SKIPPED: a bare system needs root, with the right to make namespaces.'
  exit 77
fi
command -v micromamba >/dev/null || {
  echo 'SKIPPED: micromamba is missing. Install it from https://mamba.readthedocs.io'
  exit 77
}
# shellcheck disable=SC2086,SC2154  # a list from tests/install.sh
install_packages $packages_to_bootstrap
mkdir -p "$work"
exec 9>"$work/lock"
flock 9
# Git also lists tracked files that were deleted.
git ls-files -z --cached --others --exclude-standard >"$work/files"
tar -cf "$work/checkout.tar" --ignore-failed-read --null --files-from="$work/files"
check
