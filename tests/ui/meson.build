# The browser needs the whole machine.
test('ui', sh, args: [files('check.sh'), dhtd_exe], is_parallel: false, suite: 'ui', timeout: 600)
