project('spdlog', 'cpp', version: '1.17.0', license: 'MIT')

# Only one file of dhtd uses spdlog, so its headers are enough, and nothing is built or installed.
spdlog_dep = declare_dependency(include_directories: include_directories('include', is_system: true),
                                compile_args: '-DSPDLOG_FMT_EXTERNAL',
                                dependencies: [dependency('fmt'), dependency('threads')])
meson.override_dependency('spdlog', spdlog_dep)
