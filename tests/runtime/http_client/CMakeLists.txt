troupe_test(http_client_test SOURCES http_client_test.cpp LIBRARIES troupe_http_client troupe_simulation)

troupe_executable(http_test_caller SOURCES caller.cpp LIBRARIES troupe_http_client)
foreach(name connections trust)
  add_test(NAME http_client.${name} COMMAND node ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.mjs)
  set_tests_properties(http_client.${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT "TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_CALLER=$<TARGET_FILE:http_test_caller>")
endforeach()
