troupe_test(alerts_test SOURCES settings_test.cpp operating_test.cpp node_alerts_test.cpp stop_test.cpp
  LIBRARIES troupe_alerts troupe_rollouts troupe_simulation troupe_cluster LABELS chaos)

# Debian's Python has aiosmtpd.
add_test(NAME alerts.channels COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/channels_test.py)
set_tests_properties(alerts.channels PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
