troupe_core_library(cluster
  SOURCES membership/failure_detector.cpp membership/member_table.cpp membership/membership.cpp membership/split_ledger.cpp membership/split_arbiter.cpp membership/former_members.cpp
          transport/frame_stream.cpp transport/dial_schedule.cpp transport/handshake.cpp
          transport/link_stream.cpp transport/link_table.cpp membership/service_directory.cpp calls/replies.cpp calls/outgoing_calls.cpp calls/incoming_calls.cpp entities/key_commits.cpp entities/timer_encoding.cpp
          entities/memory_keys.cpp entities/stored_keys.cpp entities/key_troubles.cpp entities/singleton.cpp calls/service_loads.cpp calls/member_choice.cpp
          transport/peer_clock.cpp membership/wall_clock.cpp membership/clock_vote.cpp entities/inherited_timers.cpp membership/store_watch.cpp membership/cluster_readiness.cpp
          entities/key_claim.cpp entities/key_admission.cpp entities/key_orders.cpp entities/key_rows.cpp entities/key_outbox.cpp entities/deliveries.cpp entities/outbox_call.cpp entities/send_limits.cpp
          entities/due_key_search.cpp entities/key_janitor.cpp entities/kept_requests.cpp entities/request_archive.cpp entities/request_lookup.cpp entities/send_history.cpp
          entities/absences.cpp entities/return_check.cpp entities/key_fetches.cpp entities/key_handovers.cpp entities/timer_rules.cpp entities/recorded_watches.cpp
          calls/call_sequences.cpp calls/call_invalidations.cpp calls/call_retry_budget.cpp membership/version_contents.cpp
          transport/piece_window.cpp calls/outgoing_sends.cpp calls/incoming_sends.cpp calls/send_batch.cpp calls/send_stream.cpp calls/stream_ledger.cpp calls/batch_ledger.cpp entities/watch_table.cpp entities/watched_lives.cpp entities/notice_queue.cpp entities/watch_search.cpp
  LIBRARIES troupe_core_resilience troupe_cluster_proto troupe_xxhash)
