#!/bin/sh
# Runs a campaign whose first seed follows from the commit, so that each commit gets new seeds and a run can be repeated.
# A commit that changes only the manual keeps the seeds, because new ones could hide a failure.
#
#   sh tests/sim/fresh_campaign.sh SIM RUNS [OPTION...]
set -eu
sim=$1 runs=$2
shift 2
commit=$(git -C "$(dirname -- "$0")" log -1 --format=%H -- ':/' ':/!*.md')
first=$((0x$(echo "$commit" | cut -c1-6) * 100000 + 1))
set -- "$@" --first "$first" --runs "$runs"
echo "${sim##*/} $*"
exec "$sim" "$@" --jobs "$(nproc)"
