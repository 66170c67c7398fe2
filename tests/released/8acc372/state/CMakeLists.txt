# A program that was written for commit 8acc372. Later builds must compile and run it unchanged.
cmake_minimum_required(VERSION 3.22)
project(released_state LANGUAGES CXX)

find_package(troupe 0.2 REQUIRED COMPONENTS bridge cluster redis)

add_executable(state state.cpp)
target_link_libraries(state PRIVATE troupe::bridge troupe::cluster troupe::redis)
