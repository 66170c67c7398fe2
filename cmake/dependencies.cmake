# Every third-party library, with the reason why it is here. An installed copy reads this file, too.

# troupe_package(NAME DEBIAN package TARGETS x::y ... [FIND arguments of find_package | [LIBRARY name] HEADER file])
macro(troupe_package name)
  cmake_parse_arguments(troupe_${name} "" "DEBIAN;LIBRARY;HEADER" "TARGETS;FIND" ${ARGN})
  list(APPEND troupe_packages ${name})
endmacro()

set(troupe_packages "")
troupe_package(Threads DEBIAN libc6-dev TARGETS Threads::Threads)
# TLS, and the hashes and random numbers of tokens
troupe_package(OpenSSL DEBIAN libssl-dev TARGETS OpenSSL::SSL OpenSSL::Crypto)
# The actors. Later versions have another API.
troupe_package(CAF DEBIAN libcaf-dev TARGETS CAF::core CAF::io CAF::openssl FIND 0.17 EXACT)
# Asynchronous logs
troupe_package(spdlog DEBIAN libspdlog-dev TARGETS spdlog::spdlog)
# Metrics and their text format
troupe_package(prometheus-cpp DEBIAN prometheus-cpp-dev TARGETS prometheus-cpp::core)
# Gzip for HTTP, captures and message bodies
troupe_package(ZLIB DEBIAN zlib1g-dev TARGETS ZLIB::ZLIB)
# Files in zstd and xz
troupe_package(zstd DEBIAN libzstd-dev TARGETS troupe_zstd LIBRARY zstd HEADER zstd.h)
troupe_package(lzma DEBIAN liblzma-dev TARGETS troupe_lzma LIBRARY lzma HEADER lzma.h)
# The check of UTF-8, and names in one Unicode form
troupe_package(unistring DEBIAN libunistring-dev TARGETS troupe_unistring LIBRARY unistring HEADER unistr.h)
# Configuration with line numbers
troupe_package(yaml-cpp DEBIAN libyaml-cpp-dev TARGETS yaml-cpp)
# JSONL input and small JSON answers
troupe_package(nlohmann_json DEBIAN nlohmann-json3-dev TARGETS nlohmann_json::nlohmann_json)
# Reads JSON files piece by piece. Only headers are used, so an installed copy does not need it.
troupe_package(RapidJSON DEBIAN rapidjson-dev TARGETS troupe_rapidjson HEADER rapidjson/reader.h)
# Beast parses HTTP, and Asio is its event loop. Only headers are used, so an installed copy does not need it.
troupe_package(Boost DEBIAN libboost-dev TARGETS Boost::headers FIND 1.74 CONFIG)
# The frames, header compression and windows of HTTP/2, for gRPC. It has no sockets and no threads.
troupe_package(nghttp2 DEBIAN libnghttp2-dev TARGETS troupe_nghttp2 LIBRARY nghttp2 HEADER nghttp2/nghttp2.h)
# The store of a single host
troupe_package(SQLite3 DEBIAN libsqlite3-dev TARGETS SQLite::SQLite3)
troupe_package(SQLiteCpp DEBIAN libsqlitecpp-dev TARGETS SQLiteCpp)
# The store of a cluster. Unlike libpqxx, libpq can wait with a deadline.
troupe_package(PostgreSQL DEBIAN libpq-dev TARGETS PostgreSQL::PostgreSQL)
# What can leave the process, and its JSON
troupe_package(Protobuf DEBIAN libprotobuf-dev TARGETS protobuf::libprotobuf)
troupe_package(protoc DEBIAN protobuf-compiler TARGETS protobuf::protoc)  # The search for Protobuf defines it.
# Linear algebra of the models
troupe_package(Eigen3 DEBIAN libeigen3-dev TARGETS Eigen3::Eigen FIND NO_MODULE)
# The command line
troupe_package(CLI11 DEBIAN libcli11-dev TARGETS CLI11::CLI11)
# The HTTP client of commands and of live chaos runs
troupe_package(CURL DEBIAN libcurl4-openssl-dev TARGETS CURL::libcurl)
# Live capture, and link types by name
troupe_package(pcap DEBIAN libpcap-dev TARGETS troupe_pcap LIBRARY pcap HEADER pcap/pcap.h)
# Patterns in logs. Its time is linear whatever the input.
troupe_package(re2 DEBIAN libre2-dev TARGETS troupe_re2 LIBRARY re2 HEADER re2/re2.h)
# 128-bit content hashes
troupe_package(xxhash DEBIAN libxxhash-dev TARGETS troupe_xxhash LIBRARY xxhash HEADER xxhash.h)
# Signatures of models, in the format of minisign
troupe_package(sodium DEBIAN libsodium-dev TARGETS troupe_sodium LIBRARY sodium HEADER sodium.h)
# The cache that nodes share, in Redis
troupe_package(hiredis DEBIAN libhiredis-dev TARGETS troupe_hiredis LIBRARY hiredis HEADER hiredis/hiredis.h)
# Topics of Kafka
troupe_package(rdkafka DEBIAN librdkafka-dev TARGETS troupe_rdkafka LIBRARY rdkafka HEADER librdkafka/rdkafka.h)
# The registered domain of a name
troupe_package(psl DEBIAN libpsl-dev TARGETS troupe_psl LIBRARY psl HEADER libpsl.h)
# Time zones of calendars and sensors. It reads the system's tzdata, whereas the compiler's libstdc++ has rules built in.
troupe_package(cctz DEBIAN libcctz-dev TARGETS troupe_cctz LIBRARY cctz HEADER cctz/time_zone.h)
# The allocator of our programs: an eighth to a fifth less processor time than malloc of glibc
troupe_package(tcmalloc DEBIAN libgoogle-perftools-dev TARGETS troupe_tcmalloc LIBRARY tcmalloc_minimal
  HEADER gperftools/tcmalloc.h)

# Defines the targets of a package if it is there, and sets troupe_<package>_MISSING. Targets that the user's project
# has already are taken as they are.
macro(troupe_find_package name)
  list(GET troupe_${name}_TARGETS 0 troupe_target)
  if(TARGET ${troupe_target} OR CMAKE_DISABLE_FIND_PACKAGE_${name})
  elseif(troupe_${name}_HEADER)
    find_path(TROUPE_INCLUDE_${name} ${troupe_${name}_HEADER})
    if(troupe_${name}_LIBRARY)
      find_library(TROUPE_LIBRARY_${name} ${troupe_${name}_LIBRARY})
    endif()
    if(TROUPE_INCLUDE_${name} AND (TROUPE_LIBRARY_${name} OR NOT troupe_${name}_LIBRARY))
      add_library(${troupe_target} INTERFACE IMPORTED)
      target_include_directories(${troupe_target} INTERFACE ${TROUPE_INCLUDE_${name}})
      target_link_libraries(${troupe_target} INTERFACE ${TROUPE_LIBRARY_${name}})
    endif()
  else()
    find_package(${name} ${troupe_${name}_FIND} QUIET)
    if(TARGET SQLite::SQLite3)  # CMake has deprecated this name, but Debian's SQLiteCpp links it.
      set_property(TARGET SQLite::SQLite3 PROPERTY DEPRECATION)
    endif()
    if(NOT TARGET ${troupe_target} AND TARGET ${name}::${troupe_target})  # yaml-cpp has a namespace from 0.8 on.
      add_library(${troupe_target} INTERFACE IMPORTED)
      target_link_libraries(${troupe_target} INTERFACE ${name}::${troupe_target})
    endif()
  endif()
  set(troupe_${name}_MISSING FALSE)
  foreach(troupe_target IN LISTS troupe_${name}_TARGETS)
    if(NOT TARGET ${troupe_target})
      set(troupe_${name}_MISSING TRUE)
    endif()
  endforeach()
endmacro()
