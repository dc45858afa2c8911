# Without CURLOPT_PREREQFUNCTION of 7.80, libcurl could send a write twice.
curl_dep = dependency('libcurl', version: '>=7.80')
simdjson_dep = dependency('simdjson', version: '>=3', include_type: 'system')

# CLI11 takes long to optimize, and its speed does not matter.
dht_command_line_lib = static_library('dht_command_line', 'argument_checks.cc', 'bash_completion.cc',
  'command_line.cc', 'man_flag.cc', 'server_list.cc', 'usage_error.cc',
  include_directories: [server_headers, dht_src], cpp_args: version_args,
  dependencies: [cli11_dep, fmt_dep, man_page_dep], override_options: barely_optimized + in_units)

# The tests and a fuzz target use these, too.
dht_import_sources = files(
  'file.cc',
  'import/csv_format.cc',
  'import/csv_layout.cc',
  'import/csv_records.cc',
  'import/csv_splitter.cc',
  'import/csv_table.cc',
  'import/entry_file.cc',
  'import/entry_format.cc',
  'import/export_checker.cc',
  'import/foreign_fields.cc',
  'import/json_entries.cc',
  'import/json_fault.cc',
  'import/json_format.cc',
  'import/json_records.cc',
  'import/json_splitter.cc',
  'import/key_field.cc',
  'import/seen_keys.cc',
  'import/unknown_text.cc',
  'json_line.cc',
  'output.cc',
)
dht_tool_include = include_directories('.')
dht_import_dep = declare_dependency(
  include_directories: dht_tool_include, dependencies: [dht_dep, simdjson_dep, fmt_dep],
  link_with: static_library('dht_import', dht_import_sources, cpp_args: fuzzed, include_directories: dht_src,
                            dependencies: [dht_dep, simdjson_dep, fmt_dep, json_dep],
                            override_options: rarely_run + ['unity=on', 'unity_size=40']))

dht_exe = executable('dht',
  files(
    'activity_report.cc',
    'backup_directory.cc',
    'cluster_status.cc',
    'commands/activity.cc',
    'commands/backup.cc',
    'commands/doctor.cc',
    'commands/du.cc',
    'commands/entries.cc',
    'commands/export.cc',
    'commands/import.cc',
    'commands/lock.cc',
    'commands/members.cc',
    'commands/plan.cc',
    'commands/restore.cc',
    'commands/status.cc',
    'commands/top.cc',
    'commands/verify.cc',
    'commands/watch_prefix.cc',
    'entry_importer.cc',
    'entry_request.cc',
    'export_download.cc',
    'file_import.cc',
    'http_client.cc',
    'interrupt_notice.cc',
    'listing.cc',
    'lock/acquisition.cc',
    'lock/entry_lock.cc',
    'lock/guarded_command.cc',
    'lock/process_tree.cc',
    'lock/supervisor.cc',
    'main.cc',
    'member_lookup.cc',
    'prefix_usage.cc',
    'progress_bar.cc',
    'snapshot_spool.cc',
    'token.cc',
    'value_text.cc',
  ),
  include_directories: dht_src, link_with: dht_command_line_lib,
  dependencies: [dht_import_dep, curl_dep, json_dep, threads_dep],
  override_options: rarely_run + ['unity=on', 'unity_size=40'], install: true, install_rpath: program_rpath)
