dht_plan_sources = files(
  'layout.cc',
  'plan.cc',
  'seat_balancer.cc',
  'seat_table.cc',
  'spread_pairs.cc',
)
dht_plan_lib = static_library('dht_plan', dht_plan_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep], override_options: lightly_optimized)
