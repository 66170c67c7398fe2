add_test(NAME docs.links_and_snippets COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)
add_test(NAME docs.guarantees COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/guarantees_test.py)
add_test(NAME docs.site COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/site_test.py)
set_tests_properties(docs.links_and_snippets docs.guarantees docs.site PROPERTIES LABELS integration TIMEOUT 60)

if(TROUPE_SANITIZE)
  return()
endif()

# The program of docs/tutorials/service.md. embed_test.cmake builds it against an installed copy as well.
set(examples ${PROJECT_SOURCE_DIR}/docs/examples)
add_custom_command(OUTPUT shop.pb.cc shop.pb.h DEPENDS ${examples}/shop.proto
  COMMAND protobuf::protoc -I ${examples} --cpp_out=${CMAKE_CURRENT_BINARY_DIR} shop.proto)
add_library(teashop_messages STATIC ${CMAKE_CURRENT_BINARY_DIR}/shop.pb.cc)
target_include_directories(teashop_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_compile_options(teashop_messages PRIVATE -w)
set_target_properties(teashop_messages PROPERTIES CXX_CLANG_TIDY "")
target_link_libraries(teashop_messages PUBLIC troupe_protobuf)

troupe_executable(teashop SOURCES ${examples}/teashop/main.cpp ${examples}/teashop/services.hpp
  LIBRARIES teashop_messages troupe_cluster_commands troupe_tracing_commands troupe_alerts_commands troupe_rollouts_commands)
troupe_executable(teashop_test SOURCES ${examples}/teashop/teashop_test.cpp ${examples}/teashop/services.hpp
  LIBRARIES teashop_messages troupe_simulation GTest::gtest_main)

# The programs of docs/tutorials/caf.md.
set(shop ${examples}/caf_shop)
foreach(plain_program back_office till)
  troupe_executable(${plain_program} SOURCES ${shop}/${plain_program}.cpp ${shop}/messages.hpp LIBRARIES CAF::io)
  target_compile_features(${plain_program} PRIVATE cxx_std_20)
endforeach()
troupe_executable(pricing_node SOURCES ${shop}/pricing_node.cpp ${shop}/pricing.hpp LIBRARIES troupe_bridge troupe_program)
troupe_executable(pricing_node_test SOURCES ${shop}/pricing_node_test.cpp ${shop}/pricing.hpp
  LIBRARIES troupe_simulation GTest::gtest_main)
add_test(NAME docs.tutorial_caf
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tutorial.py ${PROJECT_SOURCE_DIR}/docs/tutorials/caf.md
          $<TARGET_FILE:back_office> $<TARGET_FILE:till> $<TARGET_FILE:pricing_node> $<TARGET_FILE:pricing_node_test>)
set_tests_properties(docs.tutorial_caf PROPERTIES LABELS integration TIMEOUT 300)

add_test(NAME docs.the_code_of_the_guides_compiles COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/snippets.py
  ${CMAKE_CXX_COMPILER} -I${PROJECT_SOURCE_DIR}/runtime/include -I${CMAKE_CURRENT_BINARY_DIR})
add_test(NAME docs.a_wrong_message_is_a_short_compile_error COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/wrong_messages_test.py
  ${CMAKE_CXX_COMPILER} -I${PROJECT_SOURCE_DIR}/runtime/include)
set_tests_properties(docs.the_code_of_the_guides_compiles docs.a_wrong_message_is_a_short_compile_error
  PROPERTIES LABELS integration TIMEOUT 300)

foreach(tutorial service analyst)
  add_test(NAME docs.tutorial_${tutorial}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tutorial.py ${PROJECT_SOURCE_DIR}/docs/tutorials/${tutorial}.md
            $<TARGET_FILE:troupe> $<TARGET_FILE:teashop> $<TARGET_FILE:teashop_test>)
  set_tests_properties(docs.tutorial_${tutorial} PROPERTIES LABELS integration TIMEOUT 300)
endforeach()
