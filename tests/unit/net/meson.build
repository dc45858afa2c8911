# unit tests of libdht/src/net
unit_net = executable('unit_net',
  files(
    'asio_scheduler_test.cc',
    'name_resolver_test.cc',
    'own_loop_test.cc',
    'parts_test.cc',
    'tcp_input_test.cc',
    has_tls ? ['tcp_security_test.cc'] : [],
    'tcp_transport_test.cc',
    'tokens_test.cc',
    'transport_contract_test.cc',
    'wrong_transports_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src, dht_testing_include],
  dependencies: [doctest_main_dep, dht_testing_dep, dht_gnutls_dep, fmt_dep, asio_dep], objects: optimized_objects,
  override_options: in_units)
test('unit_net', unit_net, suite: ['unit', 'threads'], timeout: 120)
