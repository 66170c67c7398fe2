# Builds the examples against an installed Troupe:
# cmake -B build -DCMAKE_PREFIX_PATH=<prefix> && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(troupe_examples LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and ccache cannot keep what is scanned.

find_package(troupe REQUIRED COMPONENTS alerts bridge cluster discovery jobs kafka pipelines program protobuf rollouts simulation tracing)
find_package(GTest REQUIRED)

foreach(example first_service nested_calls chat caf_actors module)
  add_executable(${example} ${example}.cpp)
  target_link_libraries(${example} PRIVATE troupe::runtime)
endforeach()

add_executable(jobs jobs.cpp)
target_link_libraries(jobs PRIVATE troupe::jobs)

add_executable(pricing_test pricing_test.cpp)
target_link_libraries(pricing_test PRIVATE troupe::simulation GTest::gtest_main)

add_executable(discovery discovery.cpp)
target_link_libraries(discovery PRIVATE troupe::discovery)
target_compile_definitions(discovery PRIVATE TROUPE_CONFIG_FOLDER="${troupe_CONFIG_FOLDER}")

add_library(shop_messages shop.proto)
protobuf_generate(TARGET shop_messages)
target_include_directories(shop_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(shop_messages PUBLIC troupe::cluster)

foreach(example cluster orders orders_test)
  add_executable(${example} ${example}.cpp)
  target_link_libraries(${example} PRIVATE shop_messages)
endforeach()
target_link_libraries(orders_test PRIVATE troupe::simulation GTest::gtest_main)

add_executable(bank bank.cpp bank.proto)
protobuf_generate(TARGET bank)
target_include_directories(bank SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(bank PRIVATE troupe::cluster)

add_executable(scoring scoring.cpp)
target_link_libraries(scoring PRIVATE troupe::pipelines troupe::kafka troupe::cluster troupe::rollouts)

add_executable(teashop teashop/main.cpp)
target_link_libraries(teashop PRIVATE shop_messages troupe::protobuf
  troupe::cluster_commands troupe::tracing_commands troupe::alerts_commands troupe::rollouts_commands)

add_executable(teashop_test teashop/teashop_test.cpp)
target_link_libraries(teashop_test PRIVATE shop_messages troupe::protobuf troupe::simulation GTest::gtest_main)

foreach(plain_program back_office till)
  add_executable(${plain_program} caf_shop/${plain_program}.cpp)
  target_link_libraries(${plain_program} PRIVATE CAF::io)
  target_compile_features(${plain_program} PRIVATE cxx_std_20)
endforeach()
add_executable(pricing_node caf_shop/pricing_node.cpp)
target_link_libraries(pricing_node PRIVATE troupe::bridge troupe::program)
add_executable(pricing_node_test caf_shop/pricing_node_test.cpp)
target_link_libraries(pricing_node_test PRIVATE troupe::simulation GTest::gtest_main)
