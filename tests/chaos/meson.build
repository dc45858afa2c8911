test('chaos_history', python, args: ['-B', files('history_test.py')], env: harness_env, suite: 'chaos', timeout: 120)
if dht_rocksdb_dep.found()
  test('chaos_lost_disk', python, args: ['-B', files('lost_disk.py'), dhtd_exe], env: harness_env, suite: 'chaos',
       timeout: 300)
endif

# The file is an argument, so that Meson lists the faults again when it changes.
list_faults = run_command(python, '-B', '-c', 'from faults import FAULTS; print(*FAULTS)', files('faults.py'),
                          env: {'PYTHONPATH': meson.current_source_dir() + ':' + harness_env['PYTHONPATH']},
                          check: true)
foreach fault : list_faults.stdout().split()
  test('chaos_' + fault, sh, args: [files('check.sh'), '--fault', fault], env: {'DHTD': dhtd_exe.full_path()},
       depends: dhtd_exe, suite: 'chaos', timeout: 300)
endforeach
