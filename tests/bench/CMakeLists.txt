troupe_test(load_test SOURCES load_test.cpp LIBRARIES troupe_load)
troupe_test(savina_test SOURCES savina_test.cpp LIBRARIES troupe_runtime)

add_test(NAME bench.savina COMMAND /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/bench/peers/savina.py
  --quick --systems troupe --threads 1 4 --programs $<TARGET_FILE_DIR:savina-troupe>)
set_tests_properties(bench.savina PROPERTIES LABELS integration TIMEOUT 300)

add_test(NAME bench.suite COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/suite_test.py)
set_tests_properties(bench.suite PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT "TROUPE=$<TARGET_FILE:troupe>;PYTHONPATH=${PROJECT_SOURCE_DIR}/bench/suite")
