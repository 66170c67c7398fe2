troupe_test(logs_test SOURCES log_parser_test.cpp LIBRARIES troupe_core_logs)
