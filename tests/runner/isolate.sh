#!/bin/sh
# Runs a command in network and mount namespaces of its own, so that tests cannot take each other's ports.
#
#   sh tests/runner/isolate.sh [--required] COMMAND...
#
# The network has only loopback, with DHT_TEST_ADDRESS as a second address if that is set. Where the system allows no
# namespaces, the command runs without them. With --required it is skipped instead: the exit code is 77.
set -u
is_required=
[ "$1" != --required ] || { is_required=yes && shift; }
ip=$(PATH=$PATH:/usr/sbin:/sbin command -v ip)
as_root=
[ "$(id -u)" -eq 0 ] || as_root=--map-root-user

if reason=$(unshare $as_root --net --mount "${ip:-ip}" link set lo up 2>&1); then
  # shellcheck disable=SC2016  # the inner shell expands its arguments
  exec unshare $as_root --net --mount sh -ec '
    "$0" link set lo up
    [ -z "${DHT_TEST_ADDRESS:-}" ] || "$0" address add "$DHT_TEST_ADDRESS/32" dev lo
    exec "$@"' "$ip" "$@"
fi
[ -n "$is_required" ] || exec "$@"
echo "SKIPPED: this system allows no network namespaces ($reason)"
exit 77
