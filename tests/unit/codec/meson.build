# unit tests of libdht/src/codec
unit_codec = executable('unit_codec',
  files(
    'fields_test.cc',
    'tagged_test.cc',
    'text_test.cc',
    'units_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], link_with: [dht_codec_lib, dht_base_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_codec', unit_codec, suite: 'unit')
