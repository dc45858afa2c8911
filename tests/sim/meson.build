# The simulator as a program. Its test is a small campaign; large ones are run by hand. Sanitizers make it forty
# times slower.
sim_parts = files('campaign.cc', 'options.cc', 'outcome.cc', 'replay.cc', 'worker.cc')
sim = executable('sim', sim_parts + files('main.cc'), dependencies: [dht_testing_dep, fmt_dep], override_options: in_units)
is_sanitized = get_option('b_sanitize') != 'none'
test('sim_campaign', sim, args: ['--runs', is_sanitized ? '30' : '200'], suite: 'sim', timeout: 600)
# Above 16 members, nodes ask only samples, and only the voters store claims.
test('sim_large', sim, args: ['--nodes', '24', '--runs', is_sanitized ? '1' : '10'], suite: 'sim', timeout: 300)
if not is_sanitized
  test('sim_campaign_long', sim, args: ['--first', '201', '--runs', '300', '--jobs', '2'], suite: 'long', timeout: 600)
  test('sim_large_long', sim, args: ['--nodes', '24', '--first', '11', '--runs', '30'], suite: 'long', timeout: 300)
  foreach seed : ['1008', '1038']
    test('sim_hundred_' + seed, sim, args: ['--nodes', '100', '--first', seed, '--runs', '1'], suite: 'long', timeout: 300)
  endforeach
endif
test('sim_program', executable('sim_test', sim_parts + files('sim_test.cc'),
                               dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units), suite: 'sim')

subdir('register')

if is_sanitized or get_option('default_library') != 'static'
  subdir_done()
endif
subdir('planted')
if get_option('unity') == 'on'
  subdir_done()
endif

# One simulator for each planted bug, for campaigns by hand, which must find the bug. These need optimized code, so a
# unity build has none. Bugs that concern only the quorum register use register_sim.
register_bugs = ['ballot_used_again', 'blank_voter_believed', 'change_without_write_back', 'read_without_write_back']
foreach name, source : planted_sources
  if name in register_bugs
    executable('planted_' + name, source, objects: register_sim.extract_all_objects(recursive: false),
               dependencies: [register_world_dep], build_by_default: false)
  else
    executable('planted_' + name, source, objects: sim.extract_all_objects(recursive: false),
               include_directories: [dht_include, dht_src], dependencies: [dht_testing_dep, fmt_dep],
               build_by_default: false)
  endif
endforeach
