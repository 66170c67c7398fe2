troupe_test(check_test SOURCES check_test.cpp LIBRARIES troupe_chaos_check)

# `./dev check resilience` runs standard_faults.py.
troupe_executable(checked_program SOURCES checked_program.cpp LIBRARIES troupe_cluster troupe_protobuf)
add_test(NAME chaos.check_tests_the_programs_of_users
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/command_test.py $<TARGET_FILE_DIR:troupe-chaos>)
set_tests_properties(chaos.check_tests_the_programs_of_users PROPERTIES LABELS integration TIMEOUT 900 COST 200)
