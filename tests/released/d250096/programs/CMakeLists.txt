# Programs that were written for commit d250096. Later builds must compile and run them unchanged.
cmake_minimum_required(VERSION 3.22)
project(released_programs LANGUAGES CXX)

find_package(troupe 0.6 REQUIRED COMPONENTS cluster simulation)

add_executable(accounts accounts.cpp)
target_link_libraries(accounts PRIVATE troupe::cluster troupe::simulation)

add_executable(chat chat.cpp)
target_link_libraries(chat PRIVATE troupe::runtime)
