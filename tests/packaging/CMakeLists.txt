# Troupe as a dependency of users' projects. `./dev fresh subproject` also compiles and runs such a project.
foreach(subject Headers Subproject Installed)
  string(TOLOWER ${subject} name)
  add_test(NAME packaging.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/packaging_test.py ${subject})
  set_tests_properties(packaging.${name} PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR})
endforeach()

add_test(NAME packaging.shared_cache COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/shared_cache_test.py)
set_tests_properties(packaging.shared_cache PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR})

add_test(NAME packaging.wheel COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/wheel_test.py)
set_tests_properties(packaging.wheel PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR})

# ctest adds these two whenever it runs a test that requires the fixture.
foreach(command install remove)
  add_test(NAME packaging.${command}_shared_copy COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/user_builds.py ${command})
  set_tests_properties(packaging.${command}_shared_copy PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR})
endforeach()
set_tests_properties(packaging.install_shared_copy PROPERTIES FIXTURES_SETUP installed_copy)
set_tests_properties(packaging.remove_shared_copy PROPERTIES FIXTURES_CLEANUP installed_copy)
set_tests_properties(packaging.installed PROPERTIES FIXTURES_REQUIRED installed_copy)
