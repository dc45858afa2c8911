dht_agreement_sources = files(
  'acceptor.cc',
  'founding.cc',
  'quorum.cc',
  'quorum_register.cc',
  'round.cc',
)
