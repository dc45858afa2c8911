dht_plan_sources = files(
  'layout.cc',
  'plan.cc',
  'seat_balancer.cc',
  'seat_table.cc',
  'spread_pairs.cc',
)
