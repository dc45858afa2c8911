# For CMake's FetchContent, with SOURCE_SUBDIR libdht/cmake. Meson builds the libraries, so there is no second list of
# sources. The targets are those of find_package(dht). libdht/doc/reference/install.md describes DHT_COMPONENTS and
# DHT_MESON_OPTIONS. They are not declared in the cache, because that would drop the project's own values at first.
cmake_minimum_required(VERSION 4.4)
project(libdht LANGUAGES C CXX)

find_program(DHT_MESON meson)
if(NOT DHT_MESON)
  message(FATAL_ERROR "libdht is built by Meson 1.0 or later, which was not found. On Debian: apt install meson")
endif()

get_filename_component(source_dir "${CMAKE_CURRENT_SOURCE_DIR}/../.." ABSOLUTE)
get_filename_component(binary_dir "${CMAKE_CURRENT_BINARY_DIR}" REALPATH)
set(meson_dir "${binary_dir}/meson")
set(prefix "${binary_dir}/prefix")

set(components dht ${DHT_COMPONENTS})
list(REMOVE_ITEM components client)
if("server" IN_LIST components)
  list(APPEND components gnutls)
endif()
list(REMOVE_DUPLICATES components)

set(options "--prefix=${prefix}" --libdir=lib -Dapps=false -Dexamples=false -Dtests=false -Dunity=on -Dunity_size=100
            -Dtesting_library=false -Drocksdb=disabled -Dtls=disabled -Dserver=disabled)
set(option_of_testing -Dtesting_library=true)
set(option_of_rocksdb -Drocksdb=enabled)
set(option_of_gnutls -Dtls=enabled)
set(option_of_server -Dserver=enabled)
# dht-config.cmake takes these files for present, although the build makes them only later.
set(_dht_planned_files "${prefix}/lib/libdht.a")
foreach(component IN LISTS components)
  if(DEFINED option_of_${component})
    list(APPEND options ${option_of_${component}})
    list(APPEND _dht_planned_files "${prefix}/lib/libdht-${component}.a")
  elseif(NOT component STREQUAL "dht")
    message(FATAL_ERROR "'${component}' in DHT_COMPONENTS is not a component. Components: client testing rocksdb gnutls server")
  endif()
endforeach()

# The program's flags may change the binary interface, as those of a sanitizer do.
set(setup "${CMAKE_COMMAND}" -E env "CC=${CMAKE_C_COMPILER}" "CXX=${CMAKE_CXX_COMPILER}" "CXXFLAGS=${CMAKE_CXX_FLAGS}"
          "${DHT_MESON}" setup "${meson_dir}" "${source_dir}" ${options} ${DHT_MESON_OPTIONS} -Ddefault_library=static)
if(NOT EXISTS "${meson_dir}/build.ninja" OR NOT "${setup}" STREQUAL "${_dht_last_setup}")
  file(REMOVE_RECURSE "${meson_dir}" "${prefix}")
  execute_process(COMMAND ${setup} RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(failed)
    message(FATAL_ERROR "Meson cannot set up libdht:\n${output}")
  endif()
  set(_dht_last_setup "${setup}" CACHE INTERNAL "")
endif()

file(MAKE_DIRECTORY "${prefix}/include")
configure_file("${meson_dir}/libdht/cmake/dht-config.cmake" "${prefix}/lib/cmake/dht/dht-config.cmake" COPYONLY)
add_library(dht::client STATIC IMPORTED GLOBAL)
include("${prefix}/lib/cmake/dht/dht-config.cmake")

# DESTDIR is for the program's own installation.
add_custom_target(dht_libraries
  COMMAND "${CMAKE_COMMAND}" -E env --unset=DESTDIR "${DHT_MESON}" install -C "${meson_dir}" --only-changed --quiet
  BYPRODUCTS ${_dht_planned_files} USES_TERMINAL VERBATIM COMMENT "Building libdht with Meson")
foreach(component IN LISTS components)
  if(NOT TARGET dht::${component})
    message(FATAL_ERROR "dht::${component} needs ${dht_${component}_MISSING}.")
  endif()
  set_target_properties(dht::${component} PROPERTIES IMPORTED_GLOBAL TRUE)
  add_dependencies(dht::${component} dht_libraries)
endforeach()

# dht::client is used where Meson builds it, because an installation needs all libraries.
set(client_targets dht-client)
set(client_files "${meson_dir}/libdht/libdht-client.a")
set_target_properties(dht::client PROPERTIES IMPORTED_LOCATION "${client_files}"
  INTERFACE_INCLUDE_DIRECTORIES "${source_dir}/libdht/include;${meson_dir}/libdht/include")
foreach(property COMPILE_DEFINITIONS COMPILE_FEATURES COMPILE_OPTIONS LINK_LIBRARIES)
  get_property(value TARGET dht::dht PROPERTY INTERFACE_${property})
  set_property(TARGET dht::client PROPERTY INTERFACE_${property} "${value}")
endforeach()
if("client" IN_LIST DHT_COMPONENTS AND "gnutls" IN_LIST components)
  list(APPEND client_targets dht-gnutls)
  list(APPEND client_files "${meson_dir}/libdht/gnutls/libdht-gnutls.a")
  set_property(TARGET dht::client APPEND PROPERTY INTERFACE_INCLUDE_DIRECTORIES "${source_dir}/libdht/gnutls/include")
  set_property(TARGET dht::client APPEND PROPERTY INTERFACE_LINK_LIBRARIES
               "${meson_dir}/libdht/gnutls/libdht-gnutls.a" "${dht_gnutls_LIBRARY}")
endif()
add_custom_target(dht_client_library COMMAND "${DHT_MESON}" compile -C "${meson_dir}" ${client_targets}
  BYPRODUCTS ${client_files} USES_TERMINAL VERBATIM COMMENT "Building the client of libdht with Meson")
add_dependencies(dht::client dht_client_library)
# Two builds must not run in Meson's directory at once.
add_dependencies(dht_libraries dht_client_library)
