foreach(script worker_test handlers_test client_test testing_test editable_test)
  add_test(NAME python.${script} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py)
  set_tests_properties(python.${script} PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/runtime/python;TROUPE_VERSION=${PROJECT_VERSION}")
endforeach()
