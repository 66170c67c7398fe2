# A user's project whose test misses one edge. tests/structure/embed_test.cmake lets its mutants be tried.
cmake_minimum_required(VERSION 4.4)
project(shop LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and ccache cannot keep what is scanned.
find_package(troupe REQUIRED)

add_executable(discount_test discount_test.cpp)
target_include_directories(discount_test PRIVATE .)
target_compile_features(discount_test PRIVATE cxx_std_23)
troupe_add_mutants(discount_test FILES discount.hpp)
