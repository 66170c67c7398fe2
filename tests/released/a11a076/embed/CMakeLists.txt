# Builds against an installed Troupe: cmake -B build -DCMAKE_PREFIX_PATH=<prefix> && cmake --build build
cmake_minimum_required(VERSION 3.22)
project(embed_example LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)

find_package(troupe REQUIRED)

add_executable(embed main.cpp)
target_link_libraries(embed PRIVATE troupe::runtime)
target_compile_definitions(embed PRIVATE TROUPE_CONFIG_FOLDER="${troupe_CONFIG_FOLDER}")
