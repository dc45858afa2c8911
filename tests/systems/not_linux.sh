#!/bin/sh
# Checks that each way to set up the project refuses an unsupported system before it installs or builds anything.
#
#   sh tests/systems/not_linux.sh
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
  cat "$work/output" >&2
  echo "FAILED: $*" >&2
  exit 1
}

# expect_refusal COMMAND...
expect_refusal() {
  if "$@" >"$work/output" 2>&1; then fail "'$*' succeeded"; fi
  grep -qi 'libdht needs Linux.*, but .* freebsd\.' "$work/output" || fail "'$*' did not name the system as the cause"
}

cat >"$work/freebsd.ini" <<END
[binaries]
c = 'cc'
cpp = 'c++'

[host_machine]
system = 'freebsd'
cpu_family = 'x86_64'
cpu = 'x86_64'
endian = 'little'
END
expect_refusal meson setup --wrap-mode=nodownload --cross-file "$work/freebsd.ini" "$work/cross"
if grep -qi 'dependency' "$work/output"; then fail 'Meson looked for dependencies before it refused'; fi

# The fakes of apt-get, sudo and meson keep a script that does not refuse from changing this machine.
mkdir "$work/bin"
printf '#!/bin/sh\necho FreeBSD\n' >"$work/bin/uname"
for program in apt-get sudo meson; do printf '#!/bin/sh\nexit 1\n' >"$work/bin/$program"; done
chmod +x "$work"/bin/*
export PATH="$work/bin:$PATH" DHT_QUICKSTART_BUILD="$work/quick"
expect_refusal sh -c '. tests/install.sh; true'
expect_refusal sh apps/quickstart.sh
[ ! -e "$work/quick" ] || fail 'the quickstart made its build directory before it refused'
