# Every third-party library of the product, with the reason why it is here. All are Debian packages.
# An installed copy reads this file, too. With TROUPE_RUNTIME_ONLY it finds only what troupe::runtime needs.

find_package(Threads REQUIRED)
find_package(CAF REQUIRED)                    # libcaf-dev: the actors
find_package(spdlog REQUIRED)                 # libspdlog-dev: asynchronous logs
find_package(prometheus-cpp REQUIRED)         # prometheus-cpp-dev: metrics and their text format
find_package(OpenSSL REQUIRED)                # libssl-dev: TLS, and the hashes and random numbers of tokens
find_package(ZLIB REQUIRED)                   # zlib1g-dev: gzip for HTTP, captures and message bodies
find_package(yaml-cpp REQUIRED)               # libyaml-cpp-dev: configuration with line numbers
find_package(nlohmann_json REQUIRED)          # nlohmann-json3-dev: JSONL input and small JSON answers
if(PROJECT_NAME STREQUAL troupe)              # Only headers are used, so an installed copy does not need it.
  find_package(Boost 1.74 CONFIG REQUIRED)    # libboost-dev: Beast parses HTTP, and Asio is its event loop
endif()
if(TROUPE_RUNTIME_ONLY)
  return()
endif()

# Clusters, protocol discovery, simulation and the programs
find_package(SQLiteCpp REQUIRED)              # libsqlitecpp-dev, libsqlite3-dev: the store of a single host
find_package(PostgreSQL REQUIRED)             # libpq-dev: the store of a cluster; unlike libpqxx it can wait with a deadline
find_package(Protobuf REQUIRED)               # libprotobuf-dev: what can leave the process, and its JSON
find_package(Eigen3 REQUIRED NO_MODULE)       # libeigen3-dev: linear algebra of the models
find_package(CLI11 REQUIRED)                  # libcli11-dev: the command line
find_package(CURL REQUIRED)                   # libcurl4-openssl-dev: the HTTP client of live chaos runs and of `troupe sla report`

find_library(TROUPE_PCAP pcap REQUIRED)       # libpcap-dev: live capture, and link types by name
find_library(TROUPE_RE2 re2 REQUIRED)         # libre2-dev: patterns in logs; its time is linear whatever the input
find_path(TROUPE_XXHASH_INCLUDE xxhash.h REQUIRED)
find_library(TROUPE_XXHASH xxhash REQUIRED)   # libxxhash-dev: 128-bit content hashes

find_path(TROUPE_HIREDIS_INCLUDE hiredis/hiredis.h REQUIRED)
find_library(TROUPE_HIREDIS hiredis REQUIRED) # libhiredis-dev: the cache that nodes share, in Redis
find_library(TROUPE_ALLOCATOR tcmalloc_minimal) # libgoogle-perftools-dev: an eighth to a fifth less processor time than malloc of glibc

add_library(troupe_hiredis INTERFACE)
target_include_directories(troupe_hiredis SYSTEM INTERFACE ${TROUPE_HIREDIS_INCLUDE})
target_link_libraries(troupe_hiredis INTERFACE ${TROUPE_HIREDIS})

add_library(troupe_pcap INTERFACE)
target_link_libraries(troupe_pcap INTERFACE ${TROUPE_PCAP})

add_library(troupe_re2 INTERFACE)
target_link_libraries(troupe_re2 INTERFACE ${TROUPE_RE2})

add_library(troupe_xxhash INTERFACE)
target_include_directories(troupe_xxhash SYSTEM INTERFACE ${TROUPE_XXHASH_INCLUDE})
target_link_libraries(troupe_xxhash INTERFACE ${TROUPE_XXHASH})

if(TROUPE_BUILD_TESTS)
  find_package(GTest REQUIRED)                # libgtest-dev: tests
endif()
