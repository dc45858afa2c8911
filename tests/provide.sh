#!/bin/sh
# Installs what steps of tests/run.sh need, where it is missing. The tests themselves have no network.
#
#   sh tests/provide.sh STEP...
#
# Debian's packages are installed in the system, all others under build/.
# shellcheck disable=SC2086,SC2154  # the lists of tests/install.sh
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd)
cd "$root" || exit 1
. tests/install.sh
ruff_version=0.16.9

# Debian has no ruff. Prefers the pinned version, because another version may have other findings.
provide_ruff() {
  prefix=$root/build/lint/ruff
  PATH=$prefix/bin:$PATH
  [ "$(ruff --version 2>/dev/null)" != "ruff $ruff_version" ] || return 0
  if command -v micromamba >/dev/null; then
    echo "Installing with micromamba into $prefix: ruff $ruff_version"
    rm -rf "$prefix"
    # The program ruff does not need the Python that its package depends on.
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge --no-deps \
      "ruff=$ruff_version" </dev/null && return 0
    echo "micromamba could not install ruff $ruff_version from conda-forge." >&2
  fi
  if ! command -v ruff >/dev/null; then
    echo "ruff is missing, and Debian 12 has no package of it. Put ruff $ruff_version into the PATH" \
      "(pipx install ruff==$ruff_version), or install micromamba, with which this script installs ruff." >&2
    return 1
  fi
  echo "Using $(ruff --version). CI uses $ruff_version, whose findings may differ."
}

# For tests/consumer/host. Debian's versions are those of the build.
provide_newest_libraries() {
  [ ! -f "$root/build/newest/include/asio.hpp" ] || return 0
  command -v micromamba >/dev/null || return 0  # the test is then skipped
  echo "Installing with micromamba into $root/build/newest: asio fmt"
  rm -rf "$root/build/newest"
  micromamba create --quiet --yes --prefix "$root/build/newest" --override-channels --channel conda-forge --no-deps \
    asio fmt </dev/null
}

# For tests/systems/newest.sh, anew each time. Each library has a prefix of its own, so that none holds another back.
provide_newest_packages() {
  command -v micromamba >/dev/null || return 0  # the test is then skipped
  prefix=$root/build/newest_packages
  echo "Installing with micromamba into $prefix: the newest compiler and libraries"
  rm -rf "$prefix"
  set -- --quiet --yes --override-channels --channel conda-forge
  micromamba create "$@" --prefix "$prefix/tools" gxx meson </dev/null || return 1
  for package in asio cli11 fmt gnutls libcurl libjemalloc nlohmann_json rocksdb simdjson spdlog; do
    micromamba create "$@" --prefix "$prefix/libraries/$package" --no-deps "$package" </dev/null || return 1
  done
  touch "$prefix/complete"
}

# For tests/bench/compare.sh. Debian 12 has neither server.
provide_peers() {
  PATH=$PATH:$root/build/peers/bin
  if command -v valkey-server >/dev/null && command -v kvrocks >/dev/null; then return 0; fi
  if ! command -v micromamba >/dev/null; then
    echo "valkey-server or kvrocks is missing. Put both into the PATH, or install micromamba." >&2
    return 1
  fi
  echo "Installing with micromamba into $root/build/peers: valkey-server kvrocks"
  rm -rf "$root/build/peers"
  micromamba create --quiet --yes --prefix "$root/build/peers" --override-channels --channel conda-forge \
    valkey-server=9.1 kvrocks=2.14 </dev/null
}

# For tests/kubernetes. Debian 12 has no control plane.
provide_kubernetes() {
  [ ! -x "$root/build/kubernetes/bin/kube-apiserver" ] || return 0
  command -v micromamba >/dev/null || return 0  # the test then looks in the PATH
  echo "Installing with micromamba into $root/build/kubernetes: kubernetes-server kubernetes-client etcd"
  rm -rf "$root/build/kubernetes"
  micromamba create --quiet --yes --prefix "$root/build/kubernetes" --override-channels --channel conda-forge \
    kubernetes-server=1.34 kubernetes-client=1.34 etcd </dev/null
}

# For tests/redis/programs.py.
provide_redis_clients() {
  mkdir -p build/redis && ln -sfn "$root/tests/redis/clients" build/redis/clients &&
    install_npm_packages tests/redis/clients build/redis
}

# For tests/jobs. Debian 12 has no arq, and old releases of Celery and RQ.
provide_python_job_libraries() {
  [ ! -x "$root/build/jobs/python/bin/celery" ] || return 0
  command -v micromamba >/dev/null || return 0  # their tests are then skipped
  echo "Installing with micromamba into $root/build/jobs/python: arq celery rq"
  rm -rf "$root/build/jobs/python"
  micromamba create --quiet --yes --prefix "$root/build/jobs/python" --override-channels --channel conda-forge \
    arq=0.26 celery=5.6 rq=2.4 </dev/null
}

# For tests/redis/compare_with_valkey.py. Debian 12 has no Valkey.
provide_valkey() {
  [ ! -x "$root/build/valkey/bin/valkey-server" ] || return 0
  command -v micromamba >/dev/null || return 0  # the test then looks in the PATH
  echo "Installing with micromamba into $root/build/valkey: valkey-server"
  rm -rf "$root/build/valkey"
  micromamba create --quiet --yes --prefix "$root/build/valkey" --override-channels --channel conda-forge \
    valkey-server=9.1 </dev/null
}

# For tests/redis/traefik_routes.py. Debian 12 has no Traefik.
provide_traefik() {
  [ ! -x "$root/build/traefik/bin/traefik" ] || return 0
  command -v micromamba >/dev/null || return 0  # the test then looks in the PATH
  echo "Installing with micromamba into $root/build/traefik: traefik"
  rm -rf "$root/build/traefik"
  micromamba create --quiet --yes --prefix "$root/build/traefik" --override-channels --channel conda-forge \
    traefik=3.7 </dev/null
}

[ "$(id -u)" -eq 0 ] || packages_to_boot='' packages_to_bootstrap=''
# The release build uses g++, whatever CXX says (tests/gcc.ini).
(export CXX=g++ && install_for_build $packages_to_test) || exit 1
packages=
for step in "$@"; do
  case $step in
    arm64) more=$packages_to_emulate ;;
    asan | asan_long | asan_processes | dev | fuzz | fuzz_long | planted) more=$packages_for_clang ;;
    benchmarks) more=$packages_to_load ;;
    chaos) more=$packages_to_break ;;
    compare) more=$packages_to_compare ;;
    debian13) more=$packages_to_bootstrap ;;
    deploy | deploy_long) more=$packages_to_deploy ;;
    kubernetes) more='iproute2 openssl' ;;
    lint) more=$packages_to_lint ;;
    manual) more=$packages_for_docs ;;
    package | pgo | first_year | subproject)
      more="$packages_for_clang $packages_to_consume $packages_to_package $packages_to_boot" ;;
    redis) more='redis-server redis-tools' ;;
    redis_long) more="$packages_for_redis $packages_for_jobs" ;;
    tool) more=openssl ;;
    upgrade | upgrade_long) more=$packages_for_clang ;;
    security | security_long) more=$packages_for_security ;;
    ui | ui_long) if [ -n "${CHROMIUM:-}" ]; then more=; else more=$packages_for_ui; fi ;;
    *) more= ;;
  esac
  packages="$packages${more:+ $more}"
done
# One missing tool must not keep the other steps from running.
failed=0
[ -z "$packages" ] || install_packages $packages || failed=1

for step in "$@"; do
  case $step in
    compare) provide_peers ;;
    deploy | deploy_long) unpack_packages "$root/build/unpacked" $packages_to_monitor ;;
    kubernetes) provide_kubernetes ;;
    lint) install_npm_packages tests/lint build/lint && provide_ruff ;;
    manual) require_node ;;
    newest) provide_newest_packages ;;
    package) require_cmake && provide_newest_libraries ;;
    redis) provide_valkey && install_npm_packages tests/jobs/libraries build/jobs ;;
    redis_long)
      provide_redis_clients && provide_traefik && install_npm_packages tests/jobs/libraries build/jobs &&
        provide_python_job_libraries ;;
    subproject) require_cmake ;;
    ui | ui_long) install_npm_packages tests/ui build/ui ;;
  esac || failed=1
done
exit "$failed"
