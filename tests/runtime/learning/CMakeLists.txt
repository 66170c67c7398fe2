troupe_test(learning_store_test SOURCES learning_store_test.cpp LIBRARIES troupe_learning troupe_simulation LABELS integration TIMEOUT 900)

add_test(NAME learning.findings COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/findings_test.py)
set_tests_properties(learning.findings PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT
  "TROUPE=$<TARGET_FILE:troupe>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../kafka:${CMAKE_CURRENT_SOURCE_DIR}/../privacy")
add_subdirectory(retraining)
