troupe_test(cluster_core_test
  SOURCES frame_stream_test.cpp membership_test.cpp link_table_test.cpp calls_test.cpp ownership_test.cpp reporting_test.cpp
          placement_test.cpp identities_test.cpp key_work_test.cpp call_retry_budget_test.cpp clock_vote_test.cpp
          moving_keys_test.cpp outgoing_sends_test.cpp watches/watch_table_test.cpp key_admission_test.cpp timer_rules_test.cpp
          link_stream_test.cpp send_batch_test.cpp send_stream_test.cpp send_order_test.cpp handshake_test.cpp tenure_test.cpp
  LIBRARIES troupe_cluster_simulation)
