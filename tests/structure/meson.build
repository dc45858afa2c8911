# Checks that each public header compiles alone, and that each part of the source includes only the parts that it may.
# Sanitizers make no difference to that, so these tests run only in builds without them.
if get_option('b_sanitize') == 'none'
  test('public_headers', python,
       args: [files('check_headers.py'), meson.project_source_root() / 'libdht' / 'include',
              meson.project_source_root() / 'libdht' / 'rocksdb' / 'include',
              meson.project_source_root() / 'libdht' / 'gnutls' / 'include',
              meson.project_source_root() / 'libdht' / 'server' / 'include',
              meson.project_source_root() / 'libdht' / 'testing' / 'include', '--', cpp.cmd_array()],
       suite: ['structure', 'headers'], timeout: 300)
  test('include_arrows', python, args: [files('check_includes.py'), meson.project_source_root()], suite: 'structure')
  test('decorators', python, args: [files('check_decorators.py'), meson.project_source_root()], suite: 'structure')
  test('statics', python, args: [files('check_statics.py'), meson.project_source_root()], suite: 'structure')
endif

# The other builds compile many files together, which hides a missing include.
if get_option('all_checks')
  test('files', sh, args: [files('check_files.sh'), meson.current_build_dir() / 'by_file'], suite: 'files',
       timeout: 3600, priority: 10)
  # A dry run of the same build finds a missing rule in seconds.
  test('default_build_rules', sh, args: [files('check_files.sh'), meson.current_build_dir() / 'dry_run', '-n'],
       suite: 'structure', timeout: 120)
endif
