#!/bin/sh
# Breaks links, disks and processes of real dhtd nodes in network namespaces. Checks that no answer is wrong, that
# service returns while a fault lasts, that the status names the cause, and that everything heals.
#
#   sh tests/chaos/check.sh                                    each fault once
#   sh tests/chaos/check.sh --fault link --strict              one fault, with a limit for the outage
#   sh tests/chaos/check.sh --minutes 60 --seed 7 [--disk]     a random mix
#   sh tests/chaos/check.sh --false-alarm load --minutes 30    no member may be excluded; also: loss
#   sh tests/chaos/check.sh --help                             all options and faults
#
# DHTD names the server to use; by default that of the release build. The exit code is 0 if all checks passed,
# and 77 if none could run.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
dhtd=$(realpath -m -- "${DHTD:-$root/build/release/apps/dhtd/dhtd}")
here=$root/tests/chaos
. "$root/tests/install.sh"
export PYTHONPATH="$root/tests"
PATH=$PATH:/usr/sbin:/sbin

in_private_network() { unshare --user --map-root-user --net "$@"; }

[ -x "$dhtd" ] || { echo "There is no $dhtd. Build it first: sh tests/run.sh" >&2; exit 1; }
# shellcheck disable=SC2086
install_packages $packages_to_break || exit 1

if ! reason=$(in_private_network python3 -B "$here/network.py" 2>&1); then
  echo 'SKIPPED: no fault was injected, because this system allows no network namespaces, or no nftables on a bridge:'
  echo "$reason"
  exit 77
fi
in_private_network python3 -B "$here/chaos.py" --dhtd "$dhtd" "$@"
