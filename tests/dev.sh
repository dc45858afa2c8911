#!/bin/sh
# The build for daily work: without optimization, in small units, and with ccache. Builds and runs the named tests.
#
#   sh tests/dev.sh unit_node scenario_join     these Meson tests
#   sh tests/dev.sh unit_node --verbose --test-args='-tc=*listing*'
#   sh tests/dev.sh --list
#
# The arguments are those of `meson test`. The build is in build/dev.
set -eu
cd "$(dirname -- "$0")/.."
[ $# -gt 0 ] || { echo 'usage: sh tests/dev.sh TEST... [OPTION of meson test...]; --list names the tests' >&2 && exit 2; }
# shellcheck source=/dev/null
. tests/ccache.sh
if [ ! -f build/dev/build.ninja ]; then
  sh tests/provide.sh dev
  # With static libraries, Meson 1.0 would fail whenever the number of a folder's files is a multiple of the size.
  meson setup build/dev --native-file=tests/clang.ini --buildtype=plain -Doptimization=0 -Dcpp_args=-g1 -Dwerror=true \
    -Dunity=on -Dunity_size=5 -Ddefault_library=shared -Dprivate_asio=false -Dexamples=false -Dbench=disabled
fi
exec meson test -C build/dev --setup=isolated --timeout-multiplier=8 --print-errorlogs "$@"
