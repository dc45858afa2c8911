# unit tests of apps/dht/import
if builds_apps
  unit_import = executable('unit_import', 'entry_file_test.cc', 'records_test.cc', 'seen_keys_test.cc',
                           cpp_args: light_test_args,
                           dependencies: [doctest_main_dep, dht_import_dep], override_options: lightly_optimized)
  test('unit_import', unit_import, suite: 'unit')
endif
