# The server: a library of its own, made where its dependencies are installed. Only a build that needs the library may
# download them.
needs_server = builds_apps or get_option('server').enabled()
dht_server_dep = dependency('', required: false)
if not (needs_server or (is_linux and get_option('server').auto()))
  subdir_done()
endif
cli11_dep = needs_server ? dependency('CLI11', fallback: ['cli11', 'CLI11_dep']) : dependency(
  'CLI11', required: false, allow_fallback: false)
json_dep = dependency('nlohmann_json', include_type: 'system', required: needs_server, allow_fallback: needs_server)

# llhttp: as a library where there is one; as C sources where Debian 12 puts them; else the wrap.
llhttp_dep = dependency('libllhttp', required: false, allow_fallback: false)
links_llhttp = llhttp_dep.found()
server_links = links_llhttp ? 'gnutls llhttp' : 'gnutls'
if not llhttp_dep.found()
  llhttp_sources = '/usr/share/llhttp'
  llhttp_include = '/usr/share/include/llhttp'
  fs = import('fs')
  if fs.exists(llhttp_sources / 'llhttp.c') and fs.exists(llhttp_include / 'llhttp.h')
    # All functions get a prefix, because a program may have another llhttp.
    llhttp_names = configuration_data()
    foreach name : run_command('grep', '-ohE', 'llhttp_[a-z_0-9]+ ?[(]', llhttp_include / 'llhttp.h',
                               llhttp_sources / 'api.c', llhttp_sources / 'http.c', llhttp_sources / 'llhttp.c',
                               check: true).stdout().split('(')
      if name.strip() != ''
        llhttp_names.set(name.strip(), 'dht_' + name.strip())
      endif
    endforeach
    configure_file(output: 'llhttp_names.h', configuration: llhttp_names)
    llhttp_args = ['-DLLHTTP_STRICT_MODE=1', '-include', meson.current_build_dir() / 'llhttp_names.h']
    llhttp_lib = static_library('llhttp',
      llhttp_sources / 'api.c', llhttp_sources / 'http.c', llhttp_sources / 'llhttp.c',
      c_args: [llhttp_args, '-I' + llhttp_include, '-w'], gnu_symbol_visibility: 'hidden',
      override_options: ['warning_level=0', 'werror=false', 'unity=off'])
    llhttp_dep = declare_dependency(link_with: llhttp_lib, compile_args: [llhttp_args, '-isystem' + llhttp_include])
  elif needs_server
    llhttp_dep = dependency('libllhttp', fallback: ['llhttp', 'llhttp_dep'])
  endif
endif
if not (cli11_dep.found() and json_dep.found() and llhttp_dep.found() and crypto_dep.found())
  message('dht-server is not built, because CLI11, nlohmann-json, llhttp or GnuTLS is missing')
  subdir_done()
endif

# As with Asio, the libraries that are only headers get names of their own.
json_dep = declare_dependency(compile_args: '-Dnlohmann=dht_nlohmann', dependencies: json_dep)
if cli11_dep.type_name() == 'internal' or cpp.get_define('CLI11_COMPILE', dependencies: cli11_dep) == ''
  cli11_dep = declare_dependency(compile_args: '-DCLI=dht_cli', dependencies: cli11_dep)
endif

server_headers = [dht_include, include_directories('include')]
# The header of dht-rocksdb is only for its options: the program links that library.
server_include = [server_headers, dht_src, include_directories('src', '../gnutls/include', '../rocksdb/include')]
version_args = ['-DDHTD_VERSION="' + meson.project_version() + '"']

subdir('src/ui')

# What all protocols need, and the small protocol of dht::Client.
server_common_sources = files(
  'src/access/access_control.cc',
  'src/access/account.cc',
  'src/access/audited_table.cc',
  'src/access/token.cc',
  'src/activity/activity.cc',
  'src/activity/client.cc',
  'src/activity/recorder.cc',
  'src/http/text.cc',
  'src/metrics/request_metrics.cc',
  'src/native/native_protocol.cc',
  'src/pipeline/group_sender.cc',
)
server_http_sources = files(
  'src/http/allowed_hosts.cc',
  'src/http/authorization.cc',
  'src/http/date_line.cc',
  'src/http/failure.cc',
  'src/http/header_cache.cc',
  'src/http/http_protocol.cc',
  'src/http/parser.cc',
  'src/http/request_batch.cc',
  'src/http/request_head.cc',
  'src/http/response.cc',
  'src/http/session.cc',
  'src/http/target.cc',
  'src/http/write_queue.cc',
  'src/routes/entries/batch.cc',
  'src/routes/entries/batch_collections.cc',
  'src/routes/entries/batch_line.cc',
  'src/routes/entries/element_lines.cc',
  'src/routes/entries/element_request.cc',
  'src/routes/entries/entry.cc',
  'src/routes/entries/entry_json.cc',
  'src/routes/entries/entry_listing.cc',
  'src/routes/entries/etag.cc',
  'src/routes/entries/export.cc',
  'src/routes/entries/export_trees.cc',
  'src/routes/entries/fields.cc',
  'src/routes/http_router.cc',
  'src/routes/entries/key_listing.cc',
  'src/routes/long_answer.cc',
  'src/routes/parameter_reader.cc',
  'src/routes/path_methods.cc',
  'src/routes/entries/prefix_deletion.cc',
  'src/routes/entries/queue.cc',
  'src/routes/entries/scanned_slice.cc',
  'src/routes/entries/snapshot.cc',
  'src/routes/program_routes.cc',
  'src/routes/routes.cc',
  'src/routes/seconds.cc',
  'src/routes/table_errors.cc',
  'src/routes/ui.cc',
  'src/routes/entries/watch.cc',
  'src/routes/web_pages.cc',
) + [server_ui_source]
server_redis_sources = files(
  'src/redis/blocking/blocked_client.cc',
  'src/redis/blocking/pop.cc',
  'src/redis/command.cc',
  'src/redis/command_table.cc',
  'src/redis/commands/bit_fields.cc',
  'src/redis/commands/bits.cc',
  'src/redis/commands/connection.cc',
  'src/redis/commands/copying.cc',
  'src/redis/commands/expiry.cc',
  'src/redis/commands/hashes.cc',
  'src/redis/commands/keys.cc',
  'src/redis/commands/keyspace.cc',
  'src/redis/commands/lists.cc',
  'src/redis/commands/multi_get.cc',
  'src/redis/commands/numbers.cc',
  'src/redis/commands/pops.cc',
  'src/redis/commands/pubsub.cc',
  'src/redis/commands/scripts.cc',
  'src/redis/commands/sets.cc',
  'src/redis/commands/sorted_set_operations.cc',
  'src/redis/commands/sorted_set_ranges.cc',
  'src/redis/commands/sorted_sets.cc',
  'src/redis/commands/stream_groups.cc',
  'src/redis/commands/stream_reads.cc',
  'src/redis/commands/streams.cc',
  'src/redis/commands/strings.cc',
  'src/redis/commands/support/collections.cc',
  'src/redis/commands/support/exec_run.cc',
  'src/redis/commands/support/key_census.cc',
  'src/redis/commands/support/scan_options.cc',
  'src/redis/commands/support/scores.cc',
  'src/redis/commands/support/sequences.cc',
  'src/redis/commands/support/sliced_command.cc',
  'src/redis/commands/support/table_walk.cc',
  'src/redis/commands/support/time_to_live.cc',
  'src/redis/commands/support/whole_collections.cc',
  'src/redis/commands/transactions.cc',
  'src/redis/notifications/keyspace_channels.cc',
  'src/redis/notifications/keyspace_notifier.cc',
  'src/redis/notifications/keyspace_watch.cc',
  'src/redis/protocol/arguments.cc',
  'src/redis/protocol/command_reader.cc',
  'src/redis/protocol/error_texts.cc',
  'src/redis/protocol/reply_writer.cc',
  'src/redis/reply_queue.cc',
  'src/redis/scripts/known_scripts.cc',
  'src/redis/scripts/receiver_counts.cc',
  'src/redis/scripts/renewal.cc',
  'src/redis/scripts/renewal_slot.cc',
  'src/redis/scripts/script.cc',
  'src/redis/scripts/script_command.cc',
  'src/redis/scripts/script_messages.cc',
  'src/redis/scripts/script_queues.cc',
  'src/redis/scripts/script_round.cc',
  'src/redis/scripts/script_router.cc',
  'src/redis/scripts/script_run.cc',
  'src/redis/scripts/script_text.cc',
  'src/redis/scripts/spanning_script.cc',
  'src/redis/session/redirector.cc',
  'src/redis/session/command_batch.cc',
  'src/redis/session/command_order.cc',
  'src/redis/session/redis_session.cc',
  'src/redis/subscriber.cc',
  'src/redis/topology/slot_map.cc',
  'src/redis/transactions/claim.cc',
  'src/redis/transactions/command_transaction.cc',
  'src/redis/transactions/entry_copies.cc',
  'src/redis/transactions/execution.cc',
  'src/redis/transactions/full_collection.cc',
  'src/redis/transactions/key_job.cc',
  'src/redis/transactions/optimistic_transaction.cc',
  'src/redis/transactions/translation.cc',
  'src/redis/lock_replies.cc',
  'src/redis/recent_refusals.cc',
  'src/redis/unsupported.cc',
)
server_runtime_sources = files(
  'src/lifecycle/closable_table.cc',
  'src/lifecycle/part_options.cc',
  'src/lifecycle/server.cc',
  'src/lifecycle/service.cc',
  'src/lifecycle/stable_table.cc',
  'src/listener/bind.cc',
  'src/listener/client_stream.cc',
  'src/listener/connection.cc',
  'src/listener/connection_stalls.cc',
  'src/listener/listener.cc',
  'src/listener/socket_handle.cc',
  'src/listener/syn_filter.cc',
  'src/listener/turn_keeper.cc',
  'src/listener/worker.cc',
)
# What operators use, and the start and stop. No request for an entry passes here.
server_operations_sources = files(
  'src/access/authority_expiry.cc',
  'src/access/credential_files.cc',
  'src/access/secret_file.cc',
  'src/access/small_files.cc',
  'src/access/watched_files.cc',
  'src/activity/cluster_report.cc',
  'src/activity/node_report.cc',
  'src/admin/diagnosis.cc',
  'src/admin/known_intents.cc',
  'src/config/config_file.cc',
  'src/config/container_limits.cc',
  'src/config/descriptor_budget.cc',
  'src/config/https_addresses.cc',
  'src/config/option_checks.cc',
  'src/config/site/cluster_edits.cc',
  'src/config/site/cluster_hosts.cc',
  'src/config/site/cluster_recipe.cc',
  'src/config/site/make_commands.cc',
  'src/config/site/service_config.cc',
  'src/doctor/certificate_probes.cc',
  'src/doctor/cluster_health.cc',
  'src/doctor/doctor.cc',
  'src/doctor/fault_tolerance.cc',
  'src/doctor/heavy_collections.cc',
  'src/doctor/member_facts.cc',
  'src/doctor/rules.cc',
  'src/doctor/warnings.cc',
  'src/lifecycle/disk_probe.cc',
  'src/lifecycle/hand_over_progress.cc',
  'src/lifecycle/own_facts.cc',
  'src/lifecycle/start_log.cc',
  'src/lifecycle/stop_sequence.cc',
  'src/lifecycle/stop_watchdog.cc',
  'src/metrics/metrics_page.cc',
  'src/metrics/process_usage.cc',
  'src/redis/commands/activity.cc',
  'src/redis/commands/cluster.cc',
  'src/redis/commands/introspection.cc',
  'src/redis/commands/sentinel.cc',
  'src/redis/commands/server.cc',
  'src/redis/topology/master_election.cc',
  'src/redis/topology/sentinel.cc',
  'src/redis/topology/sentinel_channels.cc',
  'src/redis/topology/sentinel_gossip.cc',
  'src/redis/topology/sentinel_port.cc',
  'src/routes/cluster/activity.cc',
  'src/routes/cluster/cluster.cc',
  'src/routes/cluster/doctor_report.cc',
  'src/routes/cluster/health.cc',
  'src/routes/cluster/partition_json.cc',
  'src/routes/readiness.cc',
  'src/routes/cluster/status_json.cc',
)

server_uses = [asio_dep, cli11_dep, crypto_dep, fmt_dep, json_dep, llhttp_dep]
server_includes_of = []
foreach used : server_uses
  server_includes_of += used.partial_dependency(compile_args: true, includes: true)
endforeach
server_parts = []
foreach name, sources : {'runtime': server_runtime_sources, 'http': server_http_sources,
                         'redis': server_redis_sources + server_common_sources}
  server_parts += static_library('server_' + name, sources, include_directories: server_include,
                                 cpp_args: [version_args, name == 'runtime' ? [] : fuzzed],
                                 dependencies: server_includes_of, override_options: rarely_simulated + in_units)
endforeach
# Lua 5.1 is Redis' dialect. Only its headers are needed here: see src/lua/api.h.
# Any package of Lua 5.1 has them, but the library must be one of the C++ builds that src/lua/api.cc loads.
lua_dep = dependency('lua5.1-c++', 'lua++5.1', 'lua5.1', 'lua-5.1', 'lua51', 'lua', version: ['>=5.1', '<5.2'],
                     required: get_option('lua'), allow_fallback: false, include_type: 'system')
if lua_dep.found() and not (lua_dep.name().contains('++') or cpp.find_library('lua++5.1', required: false).found())
  only_c_build = ('Lua 5.1 is installed only as a C library, whose errors would skip destructors. ' +
                  'libdht/doc/reference/install.md says how to compile it as C++.')
  if get_option('lua').enabled()
    error(only_c_build)
  endif
  warning(only_c_build, 'This build has no Lua.')
  lua_dep = dependency('', required: false)
endif
server_lua_sources = []
lua_args = '-DDHT_HAS_LUA=' + lua_dep.found().to_string()
if lua_dep.found()
  server_lua_sources = files(
    'src/lua/api.cc',
    'src/lua/bit.cc',
    'src/lua/budget.cc',
    'src/lua/interpreter.cc',
    'src/lua/json.cc',
    'src/lua/msgpack.cc',
    'src/lua/pattern_matcher.cc',
    'src/lua/patterns.cc',
    'src/lua/redis_library.cc',
    'src/lua/replies.cc',
    'src/lua/sandbox.cc',
    'src/lua/struct.cc',
  )
endif
server_parts += static_library('server_lua', server_lua_sources, 'src/lua/script_threads.cc',
  include_directories: server_include, cpp_args: [fuzzed, lua_args], override_options: in_units,
  dependencies: [server_includes_of, lua_dep.partial_dependency(compile_args: true, includes: true)])
# These two parts take long to optimize, and their speed does not matter. They come last, because the linker keeps the
# first copy of an inline function.
server_parts += static_library('server_operations', server_operations_sources,
  include_directories: server_include, cpp_args: [version_args, fuzzed], dependencies: server_includes_of,
  override_options: rarely_run + in_units)
server_parts += static_library('server_command_line',
  'src/config/flag_checks.cc', 'src/config/flag_table.cc', 'src/config/option_sources.cc',
  'src/config/option_values.cc', 'src/config/parse_command_line.cc', 'src/config/write_buffer.cc',
  include_directories: server_include, cpp_args: version_args, dependencies: server_includes_of,
  override_options: barely_optimized + in_units)
server_links_dep = declare_dependency(dependencies: [cpp.find_library('dl', required: false), crypto_dep, fmt_dep, llhttp_dep, threads_dep])
dht_server_lib = library('dht-server', link_whole: server_parts, link_with: [dht_lib, dht_gnutls_lib],
                         dependencies: server_links_dep, kwargs: installed_library)
install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel')

dht_server_dep = declare_dependency(link_with: dht_server_lib, include_directories: server_headers,
                                    dependencies: dht_dep)
meson.override_dependency('dht-server', dht_server_dep)
# The library is named by its flags. Otherwise Meson would also require CLI11 and nlohmann-json, which only this build needs.
pkgconfig.generate(name: 'dht-server', filebase: 'dht-server', libraries: ['-L${libdir}', '-ldht-server'],
                   requires: ['dht-gnutls', 'dht', links_llhttp ? ['libllhttp'] : []],
                   description: 'A node of libdht that serves HTTP and Redis clients')
