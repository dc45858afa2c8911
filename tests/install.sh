# shellcheck shell=sh disable=SC2034  # scripts that source this file use the lists
# Installs the Debian packages that building and testing need, and only those that are missing.
#
# Sourced, not run:  . tests/install.sh; install_packages $packages_to_build $packages_to_test

if [ "$(uname -s)" != Linux ]; then
  echo "The server of libdht needs Linux, but this system is $(uname -s). Nothing was installed or built." \
    'Use a virtual machine or a container with Debian 12 or 13.' \
    'For the libraries on macOS, see libdht/doc/reference/install.md.' >&2
  # An interactive shell that sources this file must stay open.
  case $- in *i*) return 1 ;; *) exit 1 ;; esac
fi

# Debian 12 has llhttp only as C sources in node-llhttp. Later releases have a library, and no sources in that package.
case $(cat /etc/debian_version 2>/dev/null) in
  12 | 12.*) llhttp_package=node-llhttp ;;
  *) llhttp_package=libllhttp-dev ;;
esac

packages_to_build="g++ meson ninja-build pkg-config libasio-dev libfmt-dev libspdlog-dev $llhttp_package libcli11-dev nlohmann-json3-dev libjemalloc-dev librocksdb-dev libgnutls28-dev libcurl4-gnutls-dev libsimdjson-dev liblua5.1-0-dev"
packages_to_test='doctest-dev libbenchmark-dev libhiredis-dev libsqlite3-dev bzip2 curl git iproute2 python3 valgrind xz-utils zstd'
packages_for_clang='clang-22 libclang-rt-22-dev lld-22 llvm-22'
packages_for_docs='curl doxygen python3 python3-requests redis-tools'
packages_to_lint='clang-format clang-tidy-22 mypy shellcheck'
packages_to_load='wrk redis-server redis-tools etcd-server'
packages_to_deploy='curl docker-compose haproxy iproute2 nginx-light openssl python3-redis python3-yaml redis-tools systemd'
packages_to_monitor='prometheus prometheus-redis-exporter'
packages_for_redis='redis-server redis-tools python3-redis python3-django-redis python3-flask-caching ruby ruby-redis ruby-actioncable php-cli php-redis php-predis php-illuminate-cache php-illuminate-redis php-symfony-lock gcc libc6-dev libhiredis-dev'
packages_for_jobs='ruby-sidekiq php-cli php-redis php-laravel-framework php-symfony-redis-messenger'
packages_for_security='curl iproute2 openssl python3 redis-tools'
packages_for_ui='chromium fonts-inter'
packages_to_break='gcc iproute2 libc6-dev nftables python3'
packages_to_package='build-essential debhelper patchelf curl redis-tools wrk'
packages_to_consume='git locales'
packages_to_boot='iproute2 mmdebstrap systemd-container'
packages_to_bootstrap='debian-archive-keyring iproute2 mmdebstrap'
packages_to_emulate='qemu-user'
packages_to_compare='libhiredis-dev wrk nginx-light redis-server redis-tools etcd-server'

# The packages of the list that are not installed.
missing_packages() {
  for package in "$@"; do
    state=$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null) || state=
    [ "$state" = installed ] || printf ' %s' "$package"
  done
}

# The packages of the list that apt does not know.
unavailable_packages() {
  for package in "$@"; do
    apt-cache show "$package" 2>/dev/null | grep -q . || printf ' %s' "$package"
  done
}

# Runs apt-get, as root or through sudo, without questions.
apt_get() {
  if [ "$(id -u)" -eq 0 ]; then
    DEBIAN_FRONTEND=noninteractive apt-get "$@" </dev/null
  else
    sudo env DEBIAN_FRONTEND=noninteractive apt-get "$@"
  fi
}

install_packages() {
  if ! command -v apt-get >/dev/null 2>&1 || ! command -v dpkg-query >/dev/null 2>&1; then
    echo "Nothing was installed, because this system has no apt-get. Install what these Debian packages contain: $*"
    return 0
  fi
  missing=$(missing_packages "$@")
  [ -n "$missing" ] || return 0
  if [ "$(id -u)" -ne 0 ] && ! sudo -p "Password of %p, to install$missing: " env true 2>/dev/null; then
    echo 'Packages are missing, and only root or sudo can install them. Nothing was installed. Run as root:' >&2
    echo "  apt-get update && apt-get install$missing" >&2
    return 1
  fi
  echo "Installing with apt-get:$missing"
  # A fresh system has no list of packages yet, and an old list names versions that are gone. Both need an update.
  if ! apt_get install -y -qq --no-install-recommends $missing >/dev/null 2>&1; then
    echo "Fetching the list of packages first (apt-get update)"
    apt_get update -qq || { echo "apt-get update failed; check the network. Still missing:$missing" >&2; return 1; }
    unavailable=$(unavailable_packages $missing)
    if [ -n "$unavailable" ]; then
      echo "This system does not offer these packages:$unavailable. Nothing was installed." \
        'Use Debian 12 or 13, or see "Install from source" in libdht/doc/reference/install.md.' >&2
      return 1
    fi
    apt_get install -y -qq --no-install-recommends $missing >/dev/null ||
      { echo "apt-get could not install:$missing" >&2; return 1; }
  fi
}

# Prints a line for each installed build tool that is too old.
outdated_tools() {
  # shellcheck disable=SC2046,SC2086  # CXX may have arguments
  set -- $(echo __clang_major__ __GNUC__ | ${CXX:-c++} -E -P -x c++ - 2>/dev/null)
  case ${1:-} in
    __clang_major__) [ "$2" -ge 16 ] || echo "  g++ 16 or newer; ${CXX:-c++} is version $2" ;;
    [0-9]*) [ "$1" -ge 20 ] || echo "  clang 20 or newer; ${CXX:-c++} is version $1" ;;
  esac
  set -- "$(meson --version 2>/dev/null)"
  case $1 in 0.*) echo "  Meson 1.0 or newer; meson is version $1" ;; esac
}

absent_tools() {
  for tool in "${CXX:-c++}" meson ninja pkg-config; do
    command -v "${tool%% *}" >/dev/null || echo "  $tool, which is not in the PATH"
  done
}

# install_for_build PACKAGE...: installs what a build needs, and these packages. Fails if this system cannot build.
install_for_build() {
  lacking=$(outdated_tools)
  if [ -z "$lacking" ]; then
    install_packages $packages_to_build "$@" || return
    lacking=$(outdated_tools && absent_tools)
  fi
  [ -n "$lacking" ] || return 0
  printf 'Nothing was built, because libdht needs:\n%s\n' "$lacking" >&2
  echo 'Install these tools. "Supported systems" in libdht/doc/reference/install.md says how.' >&2
  return 1
}

# Debian's own Node.js and CMake are too old, so they are not installed.
require_node() {
  node -e 'process.exit(Number(parseInt(process.versions.node) < 26))' 2>/dev/null && return
  echo 'These checks need Node.js 26 or newer, with npm. Put it into the PATH.' >&2
  return 1
}

require_cmake() {
  echo 'cmake_minimum_required(VERSION 4.4)' | cmake -P /dev/stdin 2>/dev/null && return
  echo 'These checks need CMake 4.4 or newer. Put it into the PATH.' >&2
  return 1
}

# install_npm_packages SOURCE DIRECTORY: installs the packages of SOURCE/package-lock.json in DIRECTORY/node_modules.
install_npm_packages() {
  require_node || return
  cmp -s "$1/package-lock.json" "$2/node_modules/installed.json" && return
  echo "Installing with npm into $2: the packages of $1/package.json"
  mkdir -p "$2" && cp "$1/package.json" "$1/package-lock.json" "$2" &&
    (cd "$2" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error) &&
    cp "$1/package-lock.json" "$2/node_modules/installed.json"
}

# unpack_packages DIRECTORY PACKAGE...: puts the programs of missing packages into the PATH, without an installation.
# So no service is started. This is only for programs that need no other package.
unpack_packages() {
  unpacked=$1
  shift
  PATH=$PATH:$unpacked/usr/bin
  command -v apt-get >/dev/null 2>&1 || { install_packages "$@"; return; }
  for package in $(missing_packages "$@"); do
    [ ! -e "$unpacked/$package.done" ] || continue
    echo "Unpacking $package into $unpacked"
    (
      mkdir -p "$unpacked" && cd "$unpacked" || exit
      apt-get download -qq "$package" 2>/dev/null || { apt_get update -qq && apt-get download -qq "$package"; } || exit
      dpkg-deb -x "$package"_*.deb . && rm "$package"_*.deb && touch "$package.done"
    ) || { echo "apt-get could not fetch $package; check the network" >&2; return 1; }
  done
}
