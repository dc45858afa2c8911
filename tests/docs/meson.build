# Checks of the manual. The step `docs` of tests/run.sh also runs its commands.
if get_option('b_sanitize') == 'none'
  python = import('python').find_installation()
  test('docs_pages', python, args: ['-B', files('check_pages.py'), meson.project_source_root()], suite: 'docs')
  if builds_apps
    test('docs_configuration', python, suite: 'docs',
         args: ['-B', files('configuration.py'), dhtd_exe, files('../../libdht/doc/configuration.md')])
  endif
endif
