# unit tests of libdht/src/base
unit_base = executable('unit_base',
  files(
    'crc32c_test.cc',
    'edit_distance_test.cc', 'error_test.cc',
    'fair_queue_test.cc',
    'float_text_test.cc',
    'function_test.cc',
    'id_map_test.cc',
    'mutex_test.cc',
    'pacer_test.cc',
    'waitable_event_test.cc',
    'prefix_search_test.cc', 'ring_queue_test.cc',
    'collection_query_test.cc',
    'sip_hash_test.cc',
    'small_vector_test.cc',
    'table_decorator_test.cc',
    'table_test.cc',
    'types_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], link_with: [dht_base_lib], dependencies: [doctest_main_dep, fmt_dep],
  override_options: in_units)
test('unit_base', unit_base, suite: ['unit', 'threads'])
