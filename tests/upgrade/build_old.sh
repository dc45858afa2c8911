#!/bin/sh
# Builds dhtd of an earlier commit from the history of this repository, and links line_client.cc with its library.
#
#   sh tests/upgrade/build_old.sh COMMIT DHTD_OUTPUT CLIENT_OUTPUT
set -u
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
commit=$1
dhtd=$2
client=$3
directory=$dhtd.build

if ! git -C "$root" cat-file -e "$commit^{commit}"; then
  echo "Commit $commit is not in the history of $root, so the old dhtd cannot be built." \
    'Install git and fetch the history: git fetch --unshallow' >&2
  exit 1
fi

add_client() {
  cp "$root/tests/upgrade/line_client.cc" "$directory/source" &&
    echo "executable('line_client', 'line_client.cc', dependencies: dht_dep)" >>"$directory/source/meson.build"
}

# Most of the compiler's time goes into headers and optimization, so the units are large and not optimized.
# clang needs two thirds of the time of g++.
# Meson 1.0 rewrites the log of a ninja in its working directory, which then builds again while tests run.
build() {
  git -C "$root" archive --prefix=source/ "$commit" | tar -x -C "$directory" &&
    add_client &&
    env -C "$directory" meson setup objects source --buildtype=plain -Doptimization=0 -Dwarning_level=0 \
      -Dunity=on -Dunity_size=200 -Dtests=false -Dtesting_library=false -Dexamples=false -Dbench=disabled \
      -Drocksdb=enabled -Dtls=enabled -Djemalloc=disabled -Dprivate_asio=false --native-file="$root/tests/clang.ini" \
      -Dcpp_args="'-fmacro-prefix-map=$(realpath -- "$directory")/='" &&
    ninja -C "$directory/objects" -j "$(nproc)" apps/dhtd/dhtd line_client &&
    mv "$directory/objects/line_client" "$client" &&
    mv "$directory/objects/apps/dhtd/dhtd" "$dhtd"
}

rm -rf "$directory"
mkdir -p "$directory" || exit 1
if ! build >"$directory/build.log" 2>&1 </dev/null; then
  tail -n 60 "$directory/build.log" >&2
  exit 1
fi
rm -rf "$directory"
