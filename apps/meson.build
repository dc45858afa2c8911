subdir('dhtd')
subdir('dht')

# The programs write these files from their tables of options.
if meson.can_run_host_binaries()
  foreach name, program : {'dhtd': dhtd_exe, 'dht': dht_exe}
    custom_target(output: name + '.1', command: [program, '--man'], capture: true,
                  install: true, install_dir: get_option('mandir') / 'man1', install_tag: 'man')
  endforeach
  custom_target(output: 'dht.bash', command: [dht_exe, '--bash-completion'], capture: true,
                install: true, install_dir: get_option('datadir') / 'bash-completion/completions', install_tag: 'runtime')
endif
