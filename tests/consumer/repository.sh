#!/bin/sh
# Makes a git repository with the working tree's libraries, on the branch main, and prints its URL. It has no apps,
# examples and tests, so a project that fetches it fails if it wants to build them.
#
#   sh tests/consumer/repository.sh DIRECTORY     a new directory
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
mkdir "$1"
cd "$1"
cp -R "$root/meson.build" "$root/meson_options.txt" "$root/libdht" .
git init --quiet --initial-branch=main
git add .
git -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit --quiet --message=libdht
echo "file://$PWD"
