# Tests of error codes, ids, objectives and traffic hashes.
troupe_test(messages_test SOURCES error_test.cpp failure_rules_test.cpp hex_test.cpp ids_test.cpp json_limits_test.cpp mix_test.cpp
    number_text_test.cpp objective_test.cpp result_test.cpp discovery/stage_list_test.cpp text_test.cpp timed_wait_test.cpp
    discovery/traffic_test.cpp utc_time_test.cpp
  LIBRARIES troupe_conversations troupe_discovery_messages)
troupe_test(tables_test SOURCES tables_test.cpp LIBRARIES troupe_tables)
troupe_test(codecs_test SOURCES codecs_test.cpp unicode_test.cpp LIBRARIES troupe_codecs troupe_unicode)
