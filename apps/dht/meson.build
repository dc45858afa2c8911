curl_dep = dependency('libcurl', version: '>=7.84')
simdjson_dep = dependency('simdjson', version: '>=3', include_type: 'system')

# CLI11 takes long to optimize, and its speed does not matter.
dht_command_line_lib = static_library('dht_command_line', 'bash_completion.cc', 'command_line.cc', 'man_flag.cc',
  include_directories: server_headers, cpp_args: version_args,
  dependencies: [cli11_dep, fmt_dep, man_page_dep], override_options: lightly_optimized + in_units)

dht_exe = executable('dht',
  files(
    'cluster_status.cc',
    'commands/entries.cc',
    'commands/export.cc',
    'commands/import.cc',
    'commands/members.cc',
    'commands/plan.cc',
    'commands/status.cc',
    'entry_importer.cc',
    'export_reader.cc',
    'file.cc',
    'http_client.cc',
    'json_line.cc',
    'main.cc',
    'output.cc',
    'progress_bar.cc',
  ),
  link_with: dht_command_line_lib,
  dependencies: [dht_dep, curl_dep, simdjson_dep, json_dep, fmt_dep, threads_dep],
  override_options: lightly_optimized + ['unity=on', 'unity_size=40'], install: true, install_rpath: program_rpath)
