# Inputs that real tools write. They need Debian's Python, which has Scapy, python-can and pySerial.
foreach(script logs carriers streams names labelled columns account layouts structured reported)
  add_test(NAME inputs.${script} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py -v)
  set_tests_properties(inputs.${script} PROPERTIES LABELS integration SKIP_RETURN_CODE 77 TIMEOUT 600
    ENVIRONMENT "TROUPE=$<TARGET_FILE:troupe>")
endforeach()
set_tests_properties(inputs.labelled PROPERTIES LABELS data)

# Limits, and files as people save them. These need only Python's own library.
foreach(script reported_readings limits layers inner_groups saved_files frames device_logs first_screen reported_files reported_devices reported_layers)
  add_test(NAME inputs.${script} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py -v)
  set_tests_properties(inputs.${script} PROPERTIES LABELS integration SKIP_RETURN_CODE 77 TIMEOUT 600 ENVIRONMENT
    "TROUPE=$<TARGET_FILE:troupe>;TROUPE_CHAOS=$<TARGET_FILE:troupe-chaos>;TROUPE_SANITIZE=${TROUPE_SANITIZE}")
endforeach()
