dht_plan_lib = static_library('dht_plan',
  files(
    'layout.cc',
    'seat_balancer.cc',
    'seat_table.cc',
  ),
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
