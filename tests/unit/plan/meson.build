# unit tests of libdht/src/plan
unit_plan = executable('unit_plan',
  files(
    'exchanges_test.cc', 'layout_test.cc', 'spread_pairs_test.cc', 'weights_test.cc',
  ),
  include_directories: [dht_include, dht_src], link_with: [dht_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_plan', unit_plan, suite: 'unit')
