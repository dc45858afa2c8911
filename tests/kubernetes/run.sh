#!/bin/sh
# Runs recipe_test.py in namespaces of its own, whose network has no way out. All its processes end with it.
#
#   sh tests/kubernetes/run.sh PYTHON DHTD [CASE...]
set -eu
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
export PATH="$here/../../build/kubernetes/bin:$PATH:/usr/sbin" PYTHONPATH="$here/..:$here/../deploy"
if [ "$(id -u)" -ne 0 ] || ! unshare --mount --net true 2>/dev/null; then
  echo 'SKIPPED: the pods need root, and namespaces of their own'
  exit 77
fi
for program in etcd kube-apiserver kube-controller-manager kube-scheduler kubectl; do
  command -v "$program" >/dev/null && continue
  echo "SKIPPED: $program is missing. Put it into the PATH, or install micromamba"
  exit 77
done
python=$1
shift
exec unshare --net --mount --pid --mount-proc --kill-child "$python" -B "$here/recipe_test.py" "$@"
