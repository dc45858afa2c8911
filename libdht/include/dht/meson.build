# Records the Asio of this build, for dht/asio.h.
asio_options = cpp.get_define('DHT_ASIO_OPTIONS', include_directories: include_directories('detail'),
                              prefix: '#include <asio_options.h>')
configure_file(output: 'built_asio.h', install_dir: get_option('includedir') / 'dht', install_tag: 'devel',
               configuration: {'DHT_BUILT_ASIO_VERSION': asio_version, 'DHT_BUILT_ASIO_OPTIONS': asio_options})
