# The promises of libdht/doc/reference/security.md, on real processes. To run some cases of one file:
#   PYTHONPATH=tests python3 tests/security/tls_test.py -k listing
#
# The address is reserved for documentation (RFC 5737). Nodes take it for that of another machine.
security_env = harness_env + {'DHTD': dhtd_exe.full_path(), 'DHT_TEST_ADDRESS': '198.51.100.1'}
long_security_tests = ['overload', 'rotation', 'unread_answers']
foreach file : run_command(sh, '-c', 'cd "$0" && ls *_test.py', meson.current_source_dir(), check: true).stdout().split()
  name = file.replace('_test.py', '')
  test('security_' + name, python, args: ['-B', '-u', files(file)], env: security_env,
       workdir: meson.project_source_root(), depends: [dhtd_exe, dht_exe],
       suite: name in long_security_tests ? 'security_long' : 'security', timeout: 300)
endforeach
