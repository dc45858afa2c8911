# It runs alone, because it limits how long a write may wait.
test('kubernetes', sh, args: [files('run.sh'), system_python.full_path(), dhtd_exe], suite: 'kubernetes',
     is_parallel: false, timeout: 1200)
