# Not built by default, because it needs a header of valgrind.
lockstep = shared_module('lockstep', 'lockstep.cc', dependencies: [threads_dep, dependency('dl')],
                         build_by_default: false)
counts_args = ['-B', files('run.py'), dhtd_exe, lockstep]
test('counts', python, args: [counts_args, '--check'], env: harness_env, suite: 'counts', timeout: 300)
test('counts_verdict', python, args: ['-B', files('verdict_test.py')], suite: 'counts')
run_target('counts', command: [python, counts_args], env: harness_env)
run_target('record_counts', command: [python, counts_args, '--record'], env: harness_env)
