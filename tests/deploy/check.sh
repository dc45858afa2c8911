#!/bin/sh
# Checks the recipes in examples/deploy, as far as that is possible without Docker, Kubernetes and a running systemd.
#
#   sh tests/deploy/check.sh     DHTD names the server to use; by default that of the release build
#
# The exit code is 0 if all checks passed.
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root" || exit 1
. tests/install.sh
export PYTHONPATH="$root/tests"
dhtd=${DHTD:-$root/build/release/apps/dhtd/dhtd}
recipes=examples/deploy
python=/usr/bin/python3  # the one that Debian's python3-yaml is for
export PYTHONDONTWRITEBYTECODE=1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

[ -x "$dhtd" ] || { echo "There is no $dhtd. Build it first: sh tests/run.sh release" >&2; exit 1; }
# shellcheck disable=SC2086
install_packages $packages_to_deploy && unpack_packages "$root/build/unpacked" $packages_to_monitor || exit 1

# check WHAT COMMAND...
check() {
  what=$1
  shift
  if "$@"; then
    echo "$what: OK"
  else
    echo "$what: FAILED"
    failed=1
  fi
}

check 'alerts.yaml' promtool test rules tests/deploy/alerts_test.yaml
check 'compose.yaml' docker-compose -f $recipes/compose.yaml config -q
# systemd checks that the program exists.
sed "s|^ExecStart=[^ ]*|ExecStart=$dhtd|" apps/dhtd/dhtd.service.in >"$work/dhtd.service"
check 'dhtd.service' systemd-analyze verify --man=no "$work/dhtd.service"

if unshare --user --map-root-user --net --mount true 2>/dev/null; then
  for test in check_recipes founding; do
    check "$test.py" unshare --user --map-root-user --net --mount $python tests/deploy/$test.py "$dhtd"
  done
else
  echo 'The nodes of the recipes were not started, because this system allows no network namespaces.'
fi

for storage in memory disk; do
  check "rolling restart behind HAProxy, data in $storage" \
    $python tests/deploy/rolling_restart.py "$dhtd" $storage
done
check 'proxied_requests.py' $python tests/deploy/proxied_requests.py "$dhtd"
check 'monitoring.py' $python tests/deploy/monitoring.py "$dhtd"
check 'zones.py' $python tests/deploy/zones.py "$dhtd"
exit "$failed"
