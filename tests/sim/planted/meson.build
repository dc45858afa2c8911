# Planted bugs: mistakes that the tests must find. Each NAME.bug changes one source file; bug.py has the format.
#
# The changed copy becomes a small shared object. find.py preloads it into a test program, where its functions replace
# those of a shared copy of the library. So no program is linked for a bug, and the library contains nothing of it.
bug_files = run_command(sh, '-c', 'cd "$0" && ls *.bug', meson.current_source_dir(), check: true).stdout().split()

# Building all bugs takes minutes, so each change only shows that they can still be planted.
test('planted_bugs_apply', python, args: ['-B', files('check_bugs.py'), meson.project_source_root()], suite: 'sim')

# A function can be replaced only if the compiler has not inlined it, so the folders with bugs are compiled once more.
replaceable = ['-fsemantic-interposition']
replaceable_options = ['optimization=1', 'unity=on', 'unity_size=40']
planted_includes = [dht_include, dht_src, dht_rocksdb_include, dht_rocksdb_src]
planted_parts = [dht_codec_lib, dht_wire_node_lib]
foreach folder : ['agreement', 'base', 'client', 'client_protocol', 'client_server', 'coordination', 'leader', 'lease',
                  'map', 'membership', 'model', 'net', 'node', 'plan', 'pubsub', 'replica', 'rocksdb', 'storage',
                  'table']
  planted_parts += static_library('replaceable_' + folder, get_variable('dht_' + folder + '_sources'),
    include_directories: planted_includes, cpp_args: [replaceable, dht_node_args],
    dependencies: [asio_dep, fmt_dep, rocksdb_dep.partial_dependency(compile_args: true, includes: true)],
    override_options: replaceable_options)
endforeach
replaceable_lib = shared_library('dht_replaceable', link_whole: planted_parts,
                                 objects: dht_testing_lib.extract_all_objects(recursive: false),
                                 dependencies: [fmt_dep, rocksdb_dep, threads_dep])

finders = []
foreach program : [sim, register_sim, scenario_exe, unit_agreement, unit_leader, unit_lease, unit_map, unit_membership,
                   unit_net, unit_replica, unit_rocksdb, unit_session]
  # The linker could take a template instance from doctest's object, and with it a second `main`.
  main_lib = program.name() in ['sim', 'register_sim'] ? [] : [doctest_main]
  finders += executable(program.name(), objects: program.extract_all_objects(recursive: false),
                        link_with: [register_world, main_lib, replaceable_lib, dht_gnutls_lib],
                        dependencies: [fmt_dep, rocksdb_dep, threads_dep], link_language: 'cpp')
endforeach

# The same for the server's protocols. Its other parts have no planted bugs.
if is_variable('server_sim')
  planted_server_parts = []
  foreach name, sources : {'http': server_http_sources, 'redis': server_redis_sources + server_common_sources}
    planted_server_parts += static_library('replaceable_' + name, sources, include_directories: server_include,
      cpp_args: [replaceable, version_args], dependencies: server_includes_of, override_options: replaceable_options)
  endforeach
  foreach part : server_parts
    planted_server_parts += part.name() in ['server_http', 'server_redis'] ? [] : [part]
  endforeach
  replaceable_server_lib = shared_library('dht_server_replaceable', link_whole: planted_server_parts,
                                          link_with: [replaceable_lib, dht_gnutls_lib], dependencies: server_links_dep)
  finders += executable('server_sim', objects: server_sim.extract_all_objects(recursive: false),
                        link_with: [replaceable_server_lib, replaceable_lib], dependencies: [fmt_dep, threads_dep],
                        link_language: 'cpp')
endif

# Most of the time for a bug goes into headers, so the common ones are precompiled. Meson would do that for each target.
# clang can precompile their templates, too. It need not be installed before the bugs are built.
compile_bug = ['env', 'LD_PRELOAD=libjemalloc.so.2', 'clang++-22', '-std=c++23', '-O0', '-fPIC', '-pthread',
               '-fvisibility-inlines-hidden', '-D_FILE_OFFSET_BITS=64', asio_args, dht_node_args]
foreach folder : ['include', 'src', 'rocksdb/include', 'rocksdb/src', 'server/include', 'server/src']
  compile_bug += '-I' + meson.project_source_root() / 'libdht' / folder
endforeach
if is_variable('llhttp_include')
  compile_bug += ['-idirafter', llhttp_include]
endif
precompiled = custom_target('planted_headers', input: 'common_headers.h', output: 'common_headers.pch',
  depfile: 'common_headers.d',
  command: [compile_bug, '-fpch-instantiate-templates', '-x', 'c++-header', '@INPUT@', '-o', '@OUTPUT@', '-MD', '-MF',
            '@DEPFILE@'])

foreach file : bug_files
  name = file.split('.')[0]
  planted = custom_target('planted_' + name, input: file, output: name + '.so', depfile: name + '.d',
    depends: precompiled, depend_files: files('bug.py'),
    command: [python, '-B', files('plant.py'), '@INPUT@', meson.project_source_root(), '@OUTDIR@' / name + '.cc',
              compile_bug, '-include-pch', precompiled.full_path(), '-shared', '-fuse-ld=lld', '-o', '@OUTPUT@', '-MD',
              '-MF', '@DEPFILE@'])
  test('planted_' + name, python, args: ['-B', files('find.py', file), planted], depends: finders, suite: 'planted',
       timeout: 3600)
endforeach
