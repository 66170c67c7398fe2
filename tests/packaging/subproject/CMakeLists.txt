# A user's project that fetches Troupe from TROUPE_URL at TROUPE_COMMIT, and builds the first example.
cmake_minimum_required(VERSION 4.4)
project(shop LANGUAGES CXX)
set(LINKED troupe::runtime CACHE STRING "The targets that the example links")

include(FetchContent)
FetchContent_Declare(troupe GIT_REPOSITORY "${TROUPE_URL}" GIT_TAG "${TROUPE_COMMIT}")
FetchContent_MakeAvailable(troupe)

add_executable(first_service ${troupe_SOURCE_DIR}/docs/examples/first_service.cpp)
target_link_libraries(first_service PRIVATE ${LINKED})
