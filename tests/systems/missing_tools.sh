#!/bin/sh
# Checks that both commands of the README say what is missing: on a system that is too old, and without root.
#
#   sh tests/systems/missing_tools.sh
#
# The commands run in a copy of the scripts, with a PATH in which the package manager and the build tools are fakes.
# shellcheck disable=SC2016  # the fakes expand their arguments
set -eu
cd "$(dirname -- "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r --parents apps/quickstart.sh tests/*.sh tests/runner "$work"
cd "$work"
python=$(python3 -c 'import sys; print(sys.executable)')

# fake PROGRAM SCRIPT
fake() {
  printf '#!/bin/sh\n%s\n' "$2" >"bin/$1"
  chmod +x "bin/$1"
}

# A system that lacks only two packages, and cannot install them.
reset_system() {
  rm -rf bin && mkdir bin
  for program in cat dirname grep rm sh uname; do ln -s "$(command -v "$program")" bin; done
  for program in ninja pkg-config; do fake "$program" true; done
  for program in c++ g++; do fake "$program" 'echo __clang_major__ 16'; done
  fake python3 "exec '$python' \"\$@\""
  fake meson 'echo 1.0.1'
  fake id 'echo 0'
  fake dpkg-query 'case $3 in libfmt-dev | libsimdjson-dev) exit 1 ;; *) echo installed ;; esac'
  fake apt-get '[ "$1" = update ]'
  fake apt-cache '[ "$2" = libsimdjson-dev ] || echo "Package: $2"'
}

fail() {
  cat output >&2
  echo "FAILED: $*" >&2
  exit 1
}

# expect TEXT...: both commands fail, and the end of their output has each text.
expect() {
  for script in apps/quickstart.sh tests/run.sh; do
    if env -i PATH="$work/bin" sh "$script" >output 2>&1; then fail "$script succeeded"; fi
    for text in "$@"; do
      tail -n 12 output | grep -qF -- "$text" || fail "$script did not say: $text"
    done
    if grep -qE 'Setting up|== setup|Traceback' output; then fail "$script did not stop"; fi
  done
}

reset_system
expect 'does not offer these packages: libsimdjson-dev.'

fake id 'echo 1000'
expect 'Run as root' 'apt-get install libfmt-dev libsimdjson-dev'
fake sudo 'exit 1'
expect 'Run as root' 'apt-get install libfmt-dev libsimdjson-dev'

reset_system
for program in c++ g++; do fake "$program" 'echo __clang_major__ 15'; done
fake meson 'echo 0.56.2'
expect 'g++ 16 or newer' 'is version 15' 'Meson 1.0 or newer; meson is version 0.56.2'
fake python3 'exit 1'
expect 'g++ 16 or newer' 'Meson 1.0 or newer'
grep -q 'Python 3.11' output || fail 'tests/run.sh did not name the version of Python'

reset_system
rm bin/apt-get bin/meson
expect 'no apt-get' 'meson, which is not in the PATH'
