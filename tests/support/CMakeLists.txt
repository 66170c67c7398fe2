# virtual_time: a fixture on CAF's test scheduler.
add_library(troupe_virtual_time INTERFACE)
target_link_libraries(troupe_virtual_time INTERFACE troupe_base GTest::gtest)

# packet_builder: builds packets and capture files in memory.
troupe_library(troupe_test_packets SOURCES packet_builder.cpp LIBRARIES troupe_messages GTest::gtest ZLIB::ZLIB)
