# The path of a call. In a larger unit the compiler would reach its limit for inlining.
troupe_actor_library(troupe_calls
  SOURCES calls/service_client.cpp calls/caller_list.cpp calls/dispatcher.cpp calls/dispatcher_transport.cpp calls/running_batches.cpp
          policies/breaker_gate.cpp worker/handler_runner.cpp worker/service_worker_actor.cpp policies/service_metrics.cpp policies/service_fallback.cpp
          worker/task_frame.cpp worker/worker_api.cpp worker/worker_queue.cpp worker/worker_screen.cpp worker/worker_responses.cpp worker/worker_ending.cpp
          worker/chunk_sink.cpp worker/compute_gate.cpp calls/lost_messages.cpp calls/send_api.cpp calls/requests_api.cpp
          calls/output_gate.cpp calls/turn_output.cpp calls/held_output.cpp
  LIBRARIES troupe_node troupe_actors_breaker)

# The keys in the memory of a node: unsaved, saved and stored ones.
troupe_actor_library(troupe_keys
  SOURCES keys/key_cell.cpp keys/key_turns.cpp keys/key_scheduler.cpp keys/loop.cpp keys/lane.cpp keys/in_place_run.cpp
          keys/loop_group.cpp keys/worker_loop.cpp keys/turn.cpp keys/lane_turn.cpp keys/turn_registry.cpp keys/send_run.cpp keys/residents.cpp
          keys/key_requests.cpp keys/key_permits.cpp keys/key_lifecycle.cpp keys/key_directory.cpp keys/local_keys.cpp
          keys/mailbox.cpp keys/shedding_rule.cpp keys/key_cycles.cpp keys/key_commands.cpp keys/key_client.cpp
          keys/key_runner.cpp keys/key_names.cpp keys/key_supervisor.cpp keys/key_watches.cpp
          keys/life_steps.cpp keys/key_hooks.cpp keys/actors_api.cpp keys/actor_address.cpp keys/distant_watches.cpp
          keys/stored_cell.cpp keys/saved_object.cpp keys/quick_call.cpp keys/remembered_requests.cpp
  LIBRARIES troupe_calls)

# The public interface of a node, and the services of the program that embeds it.
troupe_actor_library(troupe_runtime
  SOURCES node_api.cpp group_api.cpp caf_api.cpp service_module.cpp supervised_group.cpp service_branch.cpp applicable_options.cpp
          policies/policy_branch.cpp blocking_pool.cpp keeper.cpp on_demand.cpp policies/service_policies.cpp service_assembly.cpp
          calls/routed_versions.cpp hosted_service.cpp calls/batch_job.cpp fault_agent.cpp harness_link.cpp process/process_api.cpp
          process/process_service.cpp process/process_relay.cpp process/process_requests.cpp
          process/process_worker_actor.cpp process/process_child.cpp process/inert_group.cpp process/process_driver.cpp
          service_roster.cpp worker_pool.cpp pool_registry.cpp stream_api.cpp http_streaming_api.cpp
          process/process_streams.cpp process/worker_metrics.cpp process/process_meter.cpp process/meter_table.cpp
          keys/key_setup.cpp keys/key_branch.cpp
  LIBRARIES troupe_keys troupe_calls troupe_isolation troupe_node troupe_actors_breaker)
