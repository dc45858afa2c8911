# unit tests of libdht/src/wire
unit_wire = executable('unit_wire',
  files(
    'changes_test.cc',
    'control_test.cc',
    'data_test.cc',
    'transaction_test.cc',
    'fragment_test.cc',
    'frame_test.cc',
    'handshake_test.cc',
    'watch_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src],
  link_with: [dht_wire_lib, dht_map_lib, dht_codec_lib, dht_base_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_wire', unit_wire, suite: 'unit')
