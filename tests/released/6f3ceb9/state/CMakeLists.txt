cmake_minimum_required(VERSION 4.4)
project(released_state LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

find_package(troupe REQUIRED COMPONENTS cluster)

add_executable(state state.cpp)
target_link_libraries(state PRIVATE troupe::cluster)
