# Troupe as a dependency of users' projects. `./dev fresh subproject` also compiles and runs such a project.
foreach(subject Headers Subproject Installed)
  string(TOLOWER ${subject} name)
  add_test(NAME packaging.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/packaging_test.py ${subject})
  set_tests_properties(packaging.${name} PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR})
endforeach()
