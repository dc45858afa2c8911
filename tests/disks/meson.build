# One test runs all cases, because they mostly wait, so more of them fit side by side than the runner would start.
test('disks', python, args: ['-B', files('disks.py'), dhtd_exe, dht_exe], env: harness_env, suite: 'disks',
     timeout: 1200)
