# virtual_time: a fixture on CAF's test scheduler.
add_library(troupe_virtual_time INTERFACE)
target_link_libraries(troupe_virtual_time INTERFACE troupe_base GTest::gtest)

# packet_builder: builds packets and capture files in memory.
troupe_library(troupe_test_packets SOURCES packet_builder.cpp LIBRARIES troupe_messages GTest::gtest ZLIB::ZLIB)

troupe_executable(free_port_holder SOURCES free_port_holder.cpp)
add_test(NAME support.free_port COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/free_port_test.py $<TARGET_FILE:free_port_holder>)
set_tests_properties(support.free_port PROPERTIES LABELS integration TIMEOUT 120)

troupe_executable(skipping_tests SOURCES skipping_tests.cpp LIBRARIES GTest::gtest_main)
add_test(NAME support.skips COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/skips_test.py)
set_tests_properties(support.skips PROPERTIES LABELS integration TIMEOUT 120 ENVIRONMENT SKIPPING_TESTS=$<TARGET_FILE:skipping_tests>)
