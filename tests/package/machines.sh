# shellcheck shell=sh disable=SC2154  # the script that sources this file sets $system and $work
# The $machines, by default a, b and c: containers that boot systemd from the directory $system, on one network.
#
# Sourced by root, in namespaces of its own for mounts, network, processes and control groups. The machines' changes
# are kept in memory, below $work. Every machine sees $work/shared as /mnt.

machines=${machines:-a b c}

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# eventually COMMAND...: repeats the command until it succeeds, for up to two minutes.
eventually() {
  give_up=$(($(date +%s) + 120))
  until "$@" >"$work/attempt.log" 2>&1; do
    [ "$(date +%s)" -lt "$give_up" ] || fail "$*: $(cat "$work/attempt.log")"
    sleep 0.3
  done
}

# on MACHINE SCRIPT: runs a shell script as the machine's root.
on() {
  nsenter --all --target "$(head -n 1 "$groups/$1/payload/init.scope/cgroup.procs")" \
    env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec ". /mnt/environment; $2"
}

# expect MACHINE SCRIPT PATTERN: the script must succeed, and a line of its output must match.
expect() {
  output=$(on "$1" "$2" 2>&1) || fail "$1: $2: $output"
  printf '%s\n' "$output" | grep -q -- "$3" || fail "$1: $2: '$3' is not in: $output"
}

# boot_machine NAME ADDRESS
boot_machine() {
  ip netns add "$1"
  ip link add "to-$1" type veth peer name eth0 netns "$1"
  ip link set "to-$1" master switch up
  ip -n "$1" address add "$2/24" dev eth0
  ip -n "$1" link set eth0 up
  ip -n "$1" link set lo up
  echo "$2 $1" >>"$work/hosts"

  mkdir -p "$work/$1/changes" "$work/$1/overlay" "$work/$1/root"
  mount -t overlay overlay -o "lowerdir=$system,upperdir=$work/$1/changes,workdir=$work/$1/overlay" "$work/$1/root"
  echo "$1" >"$work/$1/root/etc/hostname"
  power_on "$1"
}

power_on() {
  mkdir -p "$groups/$1"
  (
    echo 0 >"$groups/$1/cgroup.procs"
    # These options need no systemd on the host.
    exec systemd-nspawn --register=no --keep-unit --link-journal=no --console=passive --boot --machine="$1" \
      --directory="$work/$1/root" --network-namespace-path="/run/netns/$1" \
      --bind="$work/shared:/mnt" --bind-ro="$work/hosts:/etc/hosts" --quiet
  ) &
}

# reboot_machines NAME...: all of them are off at the same time.
reboot_machines() {
  for machine in "$@"; do on "$machine" 'systemctl poweroff --no-block' || true; done  # the shell may be ended first
  for machine in "$@"; do eventually grep -qx 'populated 0' "$groups/$machine/cgroup.events"; done
  for machine in "$@"; do
    find "$groups/$machine" -depth -type d -delete
    power_on "$machine"
  done
  for machine in "$@"; do eventually on "$machine" 'systemctl is-active multi-user.target'; done
}

boot_machines() {
  mount -t tmpfs none /run
  mount -t tmpfs none /sys/fs/cgroup  # the kernel refuses to mount a file system directly over itself
  mount -t cgroup2 none /sys/fs/cgroup
  groups=$(mktemp -d /sys/fs/cgroup/dhtd-test-XXXXXX)
  trap end_machines EXIT
  trap 'exit 1' HUP INT TERM
  mkdir -p "$work/shared"
  touch "$work/shared/environment"
  echo '127.0.0.1 localhost' >"$work/hosts"
  ip link add switch up type bridge
  number=0
  for machine in $machines; do
    number=$((number + 1))
    boot_machine "$machine" "192.0.2.$number"
  done
  for machine in $machines; do eventually on "$machine" 'systemctl is-active multi-user.target'; done
}

# Prints the logs after a failure. Removes the control groups, which would outlive the namespaces.
end_machines() {
  [ $? -eq 0 ] || for machine in $machines; do on "$machine" 'journalctl --no-pager -u dhtd -n 25' || true; done
  echo 1 >"$groups/cgroup.kill"
  eventually find "$groups" -depth -type d -delete
}
