# A user's project that finds an installed Troupe with the arguments WANTED, and links the targets LINKED.
cmake_minimum_required(VERSION 4.4)
project(shop LANGUAGES CXX)

find_package(troupe ${WANTED} REQUIRED)
find_package(troupe ${WANTED} REQUIRED)  # as two parts of a project may do

add_executable(first_service ../../../docs/examples/first_service.cpp)
target_link_libraries(first_service PRIVATE ${LINKED})
