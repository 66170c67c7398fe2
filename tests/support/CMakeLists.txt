# virtual_time: a fixture on CAF's test scheduler.
add_library(troupe_virtual_time INTERFACE)
target_link_libraries(troupe_virtual_time INTERFACE troupe_base GTest::gtest)

# packet_builder: builds packets and capture files in memory.
add_library(troupe_test_packets STATIC packet_builder.cpp)
target_include_directories(troupe_test_packets PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(troupe_test_packets PRIVATE troupe_messages GTest::gtest_main ZLIB::ZLIB troupe_warnings)

# Headers that nearly every test includes, compiled once for all test programs. They must be compiled with the same
# options as the programs, see troupe_executable.
set_target_properties(troupe_test_packets PROPERTIES POSITION_INDEPENDENT_CODE OFF)
target_compile_options(troupe_test_packets PRIVATE -fPIE)
if(TROUPE_SANITIZE)
  target_compile_options(troupe_test_packets PRIVATE -fno-sanitize=null)
endif()
target_precompile_headers(troupe_test_packets PRIVATE <gtest/gtest.h> <caf/all.hpp> <nlohmann/json.hpp>
  <filesystem> <fstream> <future> <ranges> <stop_token> <thread>
  <algorithm> <array> <chrono> <functional> <map> <memory> <optional> <random> <set> <span> <string> <variant> <vector>)
