#!/bin/sh
# Runs a campaign whose first seed follows from the commit, so that each commit gets new seeds and a run can be repeated.
# A commit that changes only the manual keeps the seeds, because new ones could hide a failure.
#
#   sh tests/sim/fresh_campaign.sh SIM RUNS
set -eu
commit=$(git -C "$(dirname -- "$0")" log -1 --format=%H -- ':/' ':/!*.md')
first=$((0x$(echo "$commit" | cut -c1-6) * 100000 + 1))
echo "${1##*/} --first $first --runs $2"
exec "$1" --first "$first" --runs "$2" --jobs "$(nproc)"
