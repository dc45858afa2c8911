#!/bin/sh
# Runs the tests of the durable storage with other versions of RocksDB, which it takes from conda-forge.
#
#   sh tests/systems/rocksdb.sh [VERSION...]     by default: 9.10 and the newest
#
# Needs micromamba, and the release build of `sh tests/run.sh`.
set -eu
cd "$(dirname -- "$0")/../.."
command -v micromamba >/dev/null || {
  echo 'SKIPPED: micromamba is missing. Install it from https://mamba.readthedocs.io'
  exit 77
}
[ $# -gt 0 ] || set -- 9.10 newest
release=build/release

# compile_as_one OBJECT SOURCE...
compile_as_one() {
  object=$1
  shift
  printf '#include "%s"\n' "$@" >"$object.cc"
  c++ -std=c++23 -Wall -Wextra -Werror -Wno-subobject-linkage -DDOCTEST_CONFIG_SUPER_FAST_ASSERTS -I. -Ilibdht/include \
    -Ilibdht/src -Ilibdht/rocksdb/include -Ilibdht/rocksdb/src -Ilibdht/testing/include -isystem "$prefix/include" \
    -c "$object.cc" -o "$object"
}

for version in "$@"; do
  prefix=$PWD/build/rocksdb/$version
  package=rocksdb=$version
  [ "$version" != newest ] || package=rocksdb
  [ -d "$prefix/include/rocksdb" ] || micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$package"
  echo "== $(basename "$prefix"/lib/librocksdb.so.*.*.*)"
  compile_as_one "$prefix/storage.o" libdht/rocksdb/src/*.cc libdht/rocksdb/src/*/*.cc
  compile_as_one "$prefix/tests.o" tests/unit/rocksdb/*.cc
  c++ "$prefix/tests.o" "$prefix/storage.o" "$release/tests/libdoctest_main.a" "$release/libdht/testing/libdht-testing.a" \
    "$release/libdht/libdht.a" -L"$prefix/lib" -Wl,-rpath,"$prefix/lib" -lrocksdb -lfmt -pthread -o "$prefix/unit_rocksdb"
  timeout 600 "$prefix/unit_rocksdb"
  timeout 600 "$prefix/unit_rocksdb" --no-skip --test-case='crash property: a short run'
done
