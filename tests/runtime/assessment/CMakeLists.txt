# Debian's Python has aiosmtpd. `./dev check llm` runs llama_check.py.
foreach(part devices reports servers summary)
  add_test(NAME assessment.${part} COMMAND /usr/bin/python3 -B -m unittest ${part}_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(assessment.${part} PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
endforeach()

troupe_test(additions_test SOURCES additions_test.cpp LIBRARIES troupe_assessment troupe_simulation LABELS integration)
