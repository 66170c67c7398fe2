troupe_test(privacy_test SOURCES follower_test.cpp LIBRARIES troupe_privacy troupe_simulation LABELS chaos)

troupe_executable(guest_book SOURCES guest_book.cpp
  LIBRARIES troupe_privacy_commands troupe_jobs_commands troupe_store_commands troupe_rollouts_commands troupe_alerts
            troupe_tracing troupe_redis troupe_dead_letters)

set(scripts modules_test erasure_test)
set(programs guest_book troupe)
foreach(script program IN ZIP_LISTS scripts programs)
  add_test(NAME privacy.${script} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py)
  set_tests_properties(privacy.${script} PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT
    "TROUPE=$<TARGET_FILE:${program}>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../kafka:${CMAKE_CURRENT_SOURCE_DIR}/../detection")
endforeach()
