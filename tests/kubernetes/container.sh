#!/bin/sh
# Runs dhtd as a container runtime would: as process 1 of a user without rights, on a read-only root.
#
#   sh container.sh ROOT DHTD VOLUME SECRET USER MEMORY_BYTES NAME ADDRESS NAME_SERVER ARGUMENT...
#
# It needs new namespaces for mounts, processes and the host name.
set -eu
root=$1 dhtd=$2 volume=$3 secret=$4 user=$5 memory_bytes=$6 name=$7 address=$8 name_server=$9
shift 9
mkdir -p "$root"
mount -t tmpfs -o mode=755 none "$root"
cd "$root"
mkdir -p usr proc dev data etc/dhtd sys/fs/cgroup
ln -s usr/lib usr/lib64 usr/bin .
touch dhtd dev/null dev/urandom
cp /etc/ld.so.cache etc
echo "$memory_bytes" >sys/fs/cgroup/memory.max
echo 'hosts: files dns' >etc/nsswitch.conf
printf '127.0.0.1 localhost\n%s %s.dhtd.default.svc.cluster.local %s\n' "$address" "$name" "$name" >etc/hosts
printf 'search default.svc.cluster.local svc.cluster.local cluster.local\nnameserver %s\noptions ndots:5\n' \
  "$name_server" >etc/resolv.conf
mount -t proc none proc
mount --bind /dev/null dev/null
mount --bind /dev/urandom dev/urandom
mount --bind -r /usr usr
mount --bind -r "$dhtd" dhtd
mount --bind -r "$secret" etc/dhtd
mount --bind "$volume" data
mount -o remount,ro "$root"
echo "$name" >/proc/sys/kernel/hostname
exec chroot --userspec="$user:$user" . /dhtd "$@"
