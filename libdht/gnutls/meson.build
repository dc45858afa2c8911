# The cluster secret and TLS: a library of its own, made where GnuTLS is installed. The server needs the hashes of
# GnuTLS, even without TLS.
crypto_dep = dependency('gnutls', version: '>=3.7',
                        required: builds_apps or get_option('server').enabled() or get_option('tls').enabled())
has_tls = crypto_dep.found() and get_option('tls').allowed()
if crypto_dep.found()
  dht_gnutls_include = include_directories('include')
  dht_gnutls_lib = library('dht-gnutls',
    files('src/development_certificate.cc', 'src/hmac_secret.cc',
          has_tls ? ['src/tls_context.cc', 'src/tls_session.cc'] : ['src/without_tls.cc']),
    include_directories: [dht_include, dht_gnutls_include], dependencies: [crypto_dep, threads_dep],
    kwargs: installed_library)
  install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel')

  dht_gnutls_dep = declare_dependency(link_with: dht_gnutls_lib, include_directories: [dht_include, dht_gnutls_include])
  meson.override_dependency('dht-gnutls', dht_gnutls_dep)
  pkgconfig.generate(dht_gnutls_lib, name: 'dht-gnutls', filebase: 'dht-gnutls', requires: 'dht',
                     description: 'The cluster secret and TLS for libdht, by GnuTLS')
else
  dht_gnutls_dep = dependency('', required: false)
endif
