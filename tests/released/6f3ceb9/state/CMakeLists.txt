# A program that was written for commit 6f3ceb9. Later builds must compile and run it unchanged.
cmake_minimum_required(VERSION 3.22)
project(released_state LANGUAGES CXX)

find_package(troupe 0.2 REQUIRED COMPONENTS cluster)

add_executable(state state.cpp)
target_link_libraries(state PRIVATE troupe::cluster)
