troupe_core_library(cluster
  SOURCES failure_detector.cpp member_table.cpp membership.cpp split_ledger.cpp split_arbiter.cpp former_members.cpp
          frame_stream.cpp dial_schedule.cpp handshake.cpp
          link_stream.cpp link_table.cpp service_directory.cpp replies.cpp outgoing_calls.cpp incoming_calls.cpp keys/key_commits.cpp keys/timer_encoding.cpp
          keys/memory_keys.cpp keys/stored_keys.cpp keys/key_troubles.cpp singleton.cpp service_loads.cpp member_choice.cpp
          peer_clock.cpp wall_clock.cpp clock_vote.cpp keys/inherited_timers.cpp store_watch.cpp cluster_readiness.cpp
          keys/key_claim.cpp keys/key_admission.cpp keys/key_orders.cpp keys/key_rows.cpp keys/key_outbox.cpp keys/deliveries.cpp keys/outbox_call.cpp keys/send_limits.cpp
          keys/due_key_search.cpp keys/key_janitor.cpp keys/kept_requests.cpp keys/request_archive.cpp keys/request_lookup.cpp keys/send_history.cpp
          keys/absences.cpp keys/return_check.cpp keys/key_fetches.cpp keys/key_handovers.cpp keys/timer_rules.cpp keys/recorded_watches.cpp
          call_sequences.cpp call_invalidations.cpp call_retry_budget.cpp version_contents.cpp
          piece_window.cpp outgoing_sends.cpp incoming_sends.cpp send_batch.cpp send_bundle.cpp batch_ledger.cpp watches/watch_table.cpp watches/watched_lives.cpp watches/notice_queue.cpp watches/watch_search.cpp
  LIBRARIES troupe_core_resilience troupe_cluster_proto troupe_xxhash)
