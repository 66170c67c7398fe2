troupe_executable(kafka_test_shop SOURCES shop.cpp LIBRARIES troupe_kafka troupe_pipelines troupe_tracing troupe_program)
add_test(NAME kafka.feed_test COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/feed_test.py)
set_tests_properties(kafka.feed_test PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT "TROUPE=$<TARGET_FILE:kafka_test_shop>")
