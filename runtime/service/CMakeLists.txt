# The path of a call. In a larger unit the compiler would reach its limit for inlining.
troupe_actor_library(troupe_calls
  SOURCES service_client.cpp caller_list.cpp dispatcher.cpp dispatcher_transport.cpp running_batches.cpp
          breaker_gate.cpp handler_runner.cpp service_worker_actor.cpp service_metrics.cpp service_fallback.cpp
          task_frame.cpp worker_api.cpp worker_queue.cpp worker_screen.cpp worker_responses.cpp worker_ending.cpp
          chunk_sink.cpp compute_gate.cpp lost_messages.cpp send_api.cpp requests_api.cpp
  LIBRARIES troupe_node troupe_actors_breaker)

# The keys in the memory of a node, and the runners of all keys.
troupe_actor_library(troupe_keys
  SOURCES keys/key_cells.cpp keys/key_mailboxes.cpp keys/key_ledger.cpp keys/key_circle.cpp keys/key_loans.cpp
          keys/local_keys.cpp keys/key_client.cpp keys/key_runner.cpp keys/unsaved_key_runner.cpp
  LIBRARIES troupe_calls)

# The public interface of a node, and the services of the program that embeds it.
troupe_actor_library(troupe_runtime
  SOURCES node_api.cpp group_api.cpp caf_api.cpp service_module.cpp supervised_group.cpp service_branch.cpp
          policy_branch.cpp blocking_pool.cpp keeper.cpp on_demand.cpp service_policies.cpp service_assembly.cpp
          routed_versions.cpp hosted_service.cpp batch_job.cpp fault_agent.cpp harness_link.cpp process/process_api.cpp
          process/process_service.cpp process/process_relay.cpp process/process_requests.cpp
          process/process_worker_actor.cpp process/process_child.cpp process/inert_group.cpp process/process_driver.cpp
          service_roster.cpp worker_pool.cpp pool_registry.cpp stream_api.cpp http_streaming_api.cpp
          process/process_streams.cpp process/worker_metrics.cpp keys/key_setup.cpp keys/key_branch.cpp
  LIBRARIES troupe_keys troupe_calls troupe_isolation troupe_node troupe_actors_breaker)
target_compile_features(troupe_runtime PUBLIC cxx_std_20)  # for programs that link an installed copy
