# A separate project that finds libdht as users of CMake do.
cmake_minimum_required(VERSION 4.4)
project(consumer CXX)
enable_testing()

foreach(request "99" "COMPONENTS;unknown")
  find_package(dht ${request} QUIET)
  if(dht_FOUND)
    message(FATAL_ERROR "dht ${dht_VERSION} must refuse this request: ${request}")
  endif()
endforeach()

find_package(dht 0.7 REQUIRED COMPONENTS client testing rocksdb gnutls server)

function(add_program name library)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE ${library})
  add_test(NAME ${name} COMMAND ${name})
endfunction()

add_program(program "dht::client;dht::dht")
add_program(program_test dht::testing)
add_program(program_durable dht::rocksdb)
add_program(program_secret dht::gnutls)
add_program(program_server dht::server)
