# shellcheck shell=sh
# Makes the compilers of this shell use ccache, and installs it if it is missing.
#
# Sourced in the repository's root, not run:  . tests/ccache.sh
#
# The cache is outside the clone, and serves clones in any folder. CCACHE_DIR names another place for it.
# shellcheck source=/dev/null
. tests/install.sh
command -v ccache >/dev/null || install_packages ccache || echo 'Building without a compiler cache.'
export CCACHE_DIR="${CCACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/libdht/ccache}"
export CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=true
export PATH="/usr/lib/ccache:$PATH"
