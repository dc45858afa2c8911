dht_agreement_sources = files(
  'acceptor.cc',
  'founding.cc',
  'operation.cc',
  'quorum.cc',
  'quorum_register.cc',
  'round.cc',
)
