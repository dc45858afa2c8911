#!/bin/sh
# Builds and runs a program that gets libdht by CMake's FetchContent, with the lines that the manual shows.
#
#   sh tests/consumer/fetch_content.sh DIRECTORY     a new directory; CXX names the compiler
set -eu
[ $# -eq 1 ] || { echo 'usage: sh tests/consumer/fetch_content.sh DIRECTORY' >&2; exit 2; }
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
mkdir "$1"
cd "$1"
url=$(sh "$here/repository.sh" repository)
cp "$here/program/program.cc" "$here/../../examples/patterns/coroutine_service.cc" \
  "$here/../../examples/patterns/coroutine_service.h" .
{
  printf 'cmake_minimum_required(VERSION 4.4)\nproject(consumer CXX)\nadd_executable(program program.cc)\n'
  printf 'set(DHT_MESON_OPTIONS -Dbuildtype=plain)\n'
  sed -n "/^    include(FetchContent)/,/^\$/{s/^    //; s|GIT_REPOSITORY URL|GIT_REPOSITORY $url|; p}" \
    "$here/../../libdht/doc/reference/install.md"
  printf 'add_executable(service coroutine_service.cc)\ntarget_link_libraries(service PRIVATE dht::client)\n'
  printf 'target_link_libraries(program PRIVATE dht::client)\n'
} >CMakeLists.txt

cmake -G Ninja -S . -B build
meson introspect --buildoptions build/_deps/libdht-build/meson | grep -q '"buildtype", "value": "plain"'
cmake --build build --target service
if find build -name '*.o' | grep -E 'libdht_(agreement|leader|membership|node|replica|storage)'; then exit 1; fi
cmake --build build
build/program
# A second configuration and build must not compile again.
cmake build
cmake --build build >second_build.log
if grep -E 'Compiling|Building CXX' second_build.log; then exit 1; fi
