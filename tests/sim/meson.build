# The simulator as a program. Its test is a small campaign; large ones are run by hand. Sanitizers make it forty
# times slower.
runs = get_option('b_sanitize') == 'none' ? '1000' : '30'
sim_parts = files('campaign.cc', 'options.cc', 'outcome.cc', 'replay.cc', 'worker.cc')
sim = executable('sim', sim_parts + files('main.cc'), dependencies: [dht_testing_dep, fmt_dep], override_options: in_units)
test('sim_campaign', sim, args: ['--runs', runs, '--jobs', '2'], suite: 'sim', timeout: 600)
# Above 16 members, nodes ask only samples, and only the voters store claims.
test('sim_large', sim, args: ['--nodes', '24', '--runs', get_option('b_sanitize') == 'none' ? '40' : '1', '--jobs', '2'],
     suite: 'sim', timeout: 300)
if get_option('b_sanitize') == 'none'
  foreach seed : ['1008', '1038']
    test('sim_hundred_' + seed, sim, args: ['--nodes', '100', '--first', seed, '--runs', '1'], suite: 'sim', timeout: 300)
  endforeach
endif
test('sim_program', executable('sim_test', sim_parts + files('sim_test.cc'),
                               dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units), suite: 'sim')

subdir('register')

# A planted bug replaces one source file of the library. So each file must be an object of its own, which a unity build
# does not have.
if get_option('unity') == 'on'
  subdir_done()
endif
subdir('planted')

# One simulator for each planted bug, for campaigns by hand, which must find the bug. Bugs that concern only the quorum
# register use register_sim.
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
