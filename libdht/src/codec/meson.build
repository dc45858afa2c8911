dht_codec_sources = files(
  'export_format.cc',
  'fields.cc',
  'tagged.cc',
  'text.cc',
  'units.cc',
)
dht_codec_lib = static_library('dht_codec', dht_codec_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, iconv_dep])
