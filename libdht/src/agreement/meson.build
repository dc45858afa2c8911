dht_agreement_sources = files(
  'acceptor.cc',
  'founding.cc',
  'operation.cc',
  'quorum.cc',
  'quorum_register.cc',
  'round.cc',
)
dht_agreement_lib = static_library('dht_agreement', dht_agreement_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep], override_options: lightly_optimized)
