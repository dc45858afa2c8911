#!/bin/sh
# Checks that a seed gives the same trace twice. A real clock in the server, or an order by address, would break that.
#
#   sh tests/sim/server/same_trace.sh SERVER_SIM
set -eu
for seed in 1 2 3; do
  first=$("$1" --seed "$seed")
  second=$("$1" --seed "$seed")
  if [ "$first" != "$second" ]; then
    echo "seed $seed gives two different traces"
    exit 1
  fi
done
