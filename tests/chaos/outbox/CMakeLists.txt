troupe_proto_library(troupe_bank_proto docs/examples/bank)
target_include_directories(troupe_bank_proto SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated/docs/examples)

troupe_test(outbox_and_topics_test SOURCES bank_test.cpp sends_test.cpp topics_test.cpp pending_work_test.cpp
  pipelined_commits_test.cpp graceful_stop_test.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_pipelines troupe_bank_proto LABELS chaos)
target_include_directories(outbox_and_topics_test PRIVATE ${PROJECT_SOURCE_DIR}/docs/examples)

troupe_test(operated_keys_test SOURCES operators_test.cpp outside_faults_test.cpp releases_test.cpp requests_test.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_privacy LABELS chaos)

# For `./dev check bank`.
troupe_executable(bank_example SOURCES ${PROJECT_SOURCE_DIR}/docs/examples/bank.cpp LIBRARIES troupe_cluster troupe_bank_proto)
set_target_properties(bank_example PROPERTIES EXCLUDE_FROM_ALL TRUE)
