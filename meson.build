project('libdht', 'cpp', 'c',
  version: '0.8.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.0',
  default_options: ['warning_level=3', 'buildtype=release', 'b_ndebug=false', 'default_library=static'])

is_linux = host_machine.system() == 'linux'
if not is_linux and host_machine.system() != 'darwin'
  error('libdht needs Linux or macOS, but this build is for ' + host_machine.system() + '.',
        'Use a virtual machine or a container with Debian 12 or 13.')
endif

cpp = meson.get_compiler('cpp')
# Apple's clang has version numbers of its own, so there the standard library decides.
oldest_compiler = {'gcc': '16', 'clang': is_linux ? '20' : '0'}.get(cpp.get_id(), '0')
if cpp.version().version_compare('<' + oldest_compiler)
  error('libdht needs g++ 16 or clang 20, or newer, but the compiler is @0@ @1@.'.format(cpp.get_id(), cpp.version()),
        'Name a newer compiler in CC and CXX. libdht/doc/reference/install.md says how to get one.')
endif
if not cpp.compiles('''#include <version>
                       #if _GLIBCXX_RELEASE < 16 && _LIBCPP_VERSION < 200000
                       #error
                       #endif''', name: 'a recent standard library')
  error('libdht needs libstdc++ 16 or libc++ 20, or newer, but the compiler uses an older standard library.')
endif
# The options cpp_std and c_std of Debian 12's Meson do not know these standards.
add_project_arguments('-std=c++23', language: 'cpp')
add_project_arguments('-std=c23', language: 'c')
# For examples: the public headers must not ask more of a program.
program_args = '-std=c++20'
add_project_arguments(cpp.get_supported_arguments('-Wshadow', '-Wconversion', '-Wthread-safety'), language: 'cpp')
if cpp.get_id() == 'gcc'
  # GCC takes an empty std::optional that is moved for uninitialized when it optimizes.
  add_project_arguments('-Wno-maybe-uninitialized', language: 'cpp')
  # Libraries are position-independent. Without this option g++ inlines none of their functions that have a public name.
  add_project_arguments('-fno-semantic-interposition', language: 'cpp')
  # It takes files that are compiled together for headers; no header of ours has an anonymous namespace.
  add_project_arguments('-Wno-subobject-linkage', language: 'cpp')
endif

# Unity files name their sources by absolute paths. Without these in the objects, a cache serves clones in any folder.
add_project_arguments(cpp.get_supported_arguments('-fmacro-prefix-map=' + meson.project_source_root() + '/='),
                      language: 'cpp')

# A subproject, and a build for macOS, have only the libraries, unless the options ask for more.
is_wanted = {'true': true, 'false': false, 'auto': is_linux and not meson.is_subproject()}
builds_apps = is_wanted[get_option('apps')]
builds_examples = is_wanted[get_option('examples')]
builds_tests = is_wanted[get_option('tests')]
if not is_linux and (builds_apps or get_option('server').enabled() or get_option('rocksdb').enabled())
  error('dhtd, dht, dht-server and dht-rocksdb need Linux. For macOS, leave out -Dapps, -Dserver and -Drocksdb.')
endif

threads_dep = dependency('threads')
# A part of the C library on Linux, and a library of the system on macOS.
iconv_dep = dependency('iconv')
fmt_dep = dependency('fmt', version: '>=9')
is_fmt_wrapped = fmt_dep.type_name() == 'internal'
# The fmt of our wrap becomes a part of the libraries, so programs link no fmt. A parent project's wrap may differ.
is_fmt_bundled = is_fmt_wrapped and fmt_dep.get_variable(internal: 'bundled', default_value: '') == 'true'
# The installed libraries name this fmt by its file, because a program may bring another version.
fmt_file = ''
if fmt_dep.type_name() == 'pkgconfig'
  fmt_libdir = fmt_dep.get_variable('libdir')
  foreach suffix : ['a', 'so', 'dylib']
    if import('fs').exists(fmt_libdir / 'libfmt.' + suffix)
      fmt_file = fmt_libdir / 'libfmt.' + suffix
    endif
  endforeach
  if fmt_file != ''
    fmt_dep = declare_dependency(include_directories: fmt_dep.get_variable('includedir'),
                                 dependencies: cpp.find_library('fmt', dirs: fmt_libdir))
  endif
endif

# Debian 12's Asio has no .pc file, so the header decides; the wrap serves systems without it.
found_asio_dep = dependency('asio', required: false, allow_fallback: false)
if not found_asio_dep.found()
  found_asio_dep = cpp.has_header('asio.hpp') ? threads_dep : dependency('asio', fallback: ['asio', 'asio_dep'])
endif
asio_version = 0
if found_asio_dep.type_name() == 'internal'
  parts = found_asio_dep.version().split('.')
  asio_version = 100000 * parts[0].to_int() + 100 * parts[1].to_int() + parts[2].to_int()
else
  asio_version = cpp.get_define('ASIO_VERSION', prefix: '#include <asio/version.hpp>', dependencies: found_asio_dep).to_int()
endif
# dht/asio.h says why. It is the only macro of Asio that a program gets from us, and later versions define it anyway.
coroutine_args = asio_version < 102400 ? ['-DASIO_HAS_CO_AWAIT'] : []
program_asio_dep = declare_dependency(compile_args: cpp.get_id() == 'clang' ? coroutine_args : [],
                                      dependencies: [found_asio_dep, threads_dep])
# Asio consists of inline functions, and the linker keeps one of each name. So the library's Asio has a name of its own,
# as have the classes of dht/asio.h on it.
asio_args = ['-DASIO_NO_DEPRECATED']
if get_option('private_asio')
  asio_args += ['-Dasio=dht_asio', '-DAsioScheduler=OwnAsioScheduler', '-DTcpTransport=OwnTcpTransport',
                '-DTcpTransportOptions=OwnTcpTransportOptions']
endif
asio_dep = declare_dependency(compile_args: asio_args, dependencies: program_asio_dep)
if get_option('b_sanitize').contains('thread')
  # The thread sanitizer does not know fences; Asio has another way.
  add_project_arguments('-DASIO_DISABLE_FENCED_BLOCK', language: 'cpp')
endif

# Debian's doctest has no .pc file, and Meson reads its CMake files only if CMake is installed. So the header decides.
if builds_tests
  doctest_header_dep = dependency('doctest', required: false, allow_fallback: false)
  if not doctest_header_dep.found()
    doctest_header_dep = cpp.has_header('doctest/doctest.h') ? declare_dependency() : dependency('doctest')
  endif
  if cpp.get_id() == 'clang'
    # doctest uses __COUNTER__, and Debian's version includes <ciso646>.
    add_project_arguments(cpp.get_supported_arguments('-Wno-c2y-extensions', '-Wno-#warnings'), language: 'cpp')
  endif
endif

# Most of the time of a compilation goes into headers, so most targets are compiled several files at a time. libdht
# itself is not, so that a change of one file compiles only that file. `-Dunity=on` overrides this.
# With Meson 1.0 the size must not divide the number of files of a part of dht-server.
in_units = get_option('unity') == 'off' ? ['unity=on', 'unity_size=15'] : []

# For code off the path of a request. It compiles in two thirds of the time.
lightly_optimized = get_option('optimization') in ['2', '3'] ? ['optimization=1'] : []
# For code that a sanitized test runs only briefly, such as a command line.
rarely_run = get_option('b_sanitize') == 'none' ? lightly_optimized : ['optimization=0']
# For CLI11, which runs once. This level compiles as fast as none.
barely_optimized = rarely_run == ['optimization=1'] ? ['optimization=g'] : rarely_run

# The address sanitizer compiles unoptimized code in half the time, and runs it three times as long. That pays for code
# on which the simulator and the scenarios spend little time. The fuzz targets need its speed.
is_address_sanitized = get_option('b_sanitize').contains('address')
rarely_simulated = is_address_sanitized and not get_option('fuzz') ? ['optimization=0'] : []
if builds_tests and is_address_sanitized and cpp.get_id() == 'clang'
  # This check takes too long for each change. The step asan_gcc has it.
  add_project_arguments('-fsanitize-address-use-after-return=never', language: 'cpp')
endif

# For code that parses input. The fuzz targets link the same objects as the tests.
fuzzed = get_option('fuzz') ? ['-fsanitize=fuzzer-no-link'] : []

# Only for the example of a storage, and the tests that use it. No library or program needs SQLite.
sqlite_dep = dependency(builds_tests ? 'sqlite3' : '', required: false)

subdir('libdht')
if builds_apps
  subdir('apps')
endif
if builds_examples
  subdir('examples')
endif
if builds_tests
  subdir('tests')
endif
