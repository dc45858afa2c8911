dht_plan_sources = files(
  'exchanges.cc',
  'layout.cc',
  'missing_room.cc',
  'plan.cc',
  'seat_balancer.cc',
  'seat_table.cc',
  'spread_pairs.cc',
)
