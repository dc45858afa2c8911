# llhttp's release tag holds generated C sources and no Meson file. Since version 9 llhttp is strict by default.
project('llhttp', 'c', version: '9.5.0', license: 'MIT', default_options: ['warning_level=0', 'default_library=static'])

llhttp_include = include_directories('include')
llhttp_lib = static_library('llhttp', 'src/api.c', 'src/http.c', 'src/llhttp.c', include_directories: llhttp_include,
                            pic: true, override_options: ['werror=false', 'unity=off'])
llhttp_dep = declare_dependency(link_with: llhttp_lib, include_directories: llhttp_include)
