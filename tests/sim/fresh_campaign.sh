#!/bin/sh
# Runs a campaign whose first seed follows from the commit, so that each commit gets new seeds and a run can be repeated.
#
#   sh tests/sim/fresh_campaign.sh SIM RUNS
set -eu
commit=$(git -C "$(dirname -- "$0")" rev-parse HEAD)
first=$((0x$(echo "$commit" | cut -c1-6) * 100000 + 1))
echo "${1##*/} --first $first --runs $2"
exec "$1" --first "$first" --runs "$2" --jobs "$(nproc)"
