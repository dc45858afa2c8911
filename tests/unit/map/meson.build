# unit tests of libdht/src/map
unit_map = executable('unit_map',
  files(
    'cluster_map_codec_test.cc',
    'cluster_map_test.cc',
    'map_change_test.cc',
    'map_difference_test.cc',
    'partitioner_test.cc',
    'shared_list_test.cc',
    'voters_test.cc',
    'zones_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], link_with: [dht_map_lib, dht_codec_lib, dht_base_lib],
  dependencies: [doctest_main_dep, fmt_dep], objects: optimized_objects, override_options: in_units)
test('unit_map', unit_map, suite: 'unit')
