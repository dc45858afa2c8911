# Checks that later releases will accept find_package(dht 0.7), by filling their versions into the version file.
#
#   cmake -DWORK=DIRECTORY -P tests/consumer/later_versions.cmake
cmake_minimum_required(VERSION 4.4)

function(expect version request is_accepted)
  set(pointer_bytes 8)
  set(folder "${WORK}/${version}")
  configure_file("${CMAKE_CURRENT_LIST_DIR}/../../libdht/cmake/dht-config-version.cmake.in"
                 "${folder}/dht-config-version.cmake" @ONLY)
  file(WRITE "${folder}/dht-config.cmake" "")
  unset(dht_DIR CACHE)
  find_package(dht ${request} QUIET CONFIG PATHS "${folder}" NO_DEFAULT_PATH)
  if((dht_FOUND AND NOT is_accepted) OR (is_accepted AND NOT dht_FOUND))
    message(SEND_ERROR "find_package(dht ${request}) with release ${version}: expected ${is_accepted}")
  endif()
endfunction()

foreach(version 0.7.0 0.7.1 0.8.0 0.10.0 1.0.0 2.1.0)
  expect(${version} 0.7 TRUE)
  expect(${version} 0.7.0 TRUE)
  expect(${version} 3 FALSE)
endforeach()
expect(0.7.0 0.8 FALSE)
expect(1.0.0 0.8 TRUE)
expect(0.8.0 "0.7.0;EXACT" FALSE)
