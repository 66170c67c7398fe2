troupe_core_library(cluster
  SOURCES failure_detector.cpp member_table.cpp membership.cpp frame_stream.cpp dial_schedule.cpp handshake.cpp
          link_table.cpp service_directory.cpp replies.cpp outgoing_calls.cpp incoming_calls.cpp key_table.cpp timer_schedule.cpp
          memory_keys.cpp stored_keys.cpp key_troubles.cpp singleton.cpp service_loads.cpp member_choice.cpp
          peer_clock.cpp store_watch.cpp cluster_readiness.cpp
          key_entries.cpp key_lender.cpp key_queue.cpp key_rows.cpp key_outbox.cpp deliveries.cpp outbox_call.cpp send_limits.cpp
          due_key_search.cpp key_janitor.cpp kept_requests.cpp
          call_sequences.cpp call_invalidations.cpp call_retry_budget.cpp
  LIBRARIES troupe_core_resilience troupe_cluster_proto troupe_xxhash)
