# The programs use only the installed headers of the libraries.
man_page_dep = declare_dependency(
  include_directories: '.',
  link_with: static_library('man_page', 'man_page.cc', include_directories: server_headers, cpp_args: version_args,
                            dependencies: fmt_dep, override_options: rarely_run))

subdir('dhtd')
subdir('dht')

# The programs write these files from their tables of options.
generated_manuals = []
if meson.can_run_host_binaries()
  foreach name, program : {'dhtd': dhtd_exe, 'dht': dht_exe}
    generated_manuals += custom_target(output: name + '.1', command: [program, '--man'], capture: true,
      install: true, install_dir: get_option('mandir') / 'man1', install_tag: 'man')
  endforeach
  generated_manuals += custom_target(output: 'dht.bash', command: [dht_exe, '--bash-completion'], capture: true,
    install: true, install_dir: get_option('datadir') / 'bash-completion/completions', install_tag: 'runtime')
endif
