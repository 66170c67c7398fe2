# What each call passes.
troupe_actor_library(troupe_traffic_split SOURCES traffic_split.cpp split_router.cpp gate_table.cpp
  LIBRARIES troupe_core_rollouts troupe_runtime)

# Versions of services, their rollouts, and feature gates.
troupe_actor_library(troupe_rollouts
  SOURCES versioned_service.cpp service_routes.cpp version_table.cpp version_metrics.cpp rollout_tables.cpp store_follower.cpp rollouts_module.cpp
          records.cpp status_json.cpp rollout_routes.cpp gate_routes.cpp order_parameters.cpp rollout_data.cpp objections.cpp rollout_keeper.cpp
          version_sources.cpp code_folders.cpp code_source.cpp deferred_first.cpp local_plan.cpp saved_rollbacks.cpp saved_gates.cpp
          private_file.cpp
  LIBRARIES troupe_traffic_split troupe_store nlohmann_json::nlohmann_json troupe_file_sets)
# The fields of new code are compared in programs that link Protobuf anyway. Others do not need it for rollouts.
troupe_library(troupe_message_changes SOURCES message_changes.cpp LIBRARIES troupe_messages protobuf::libprotobuf)
target_link_options(troupe_message_changes INTERFACE LINKER:-u,troupe_compares_fields)
target_link_libraries(troupe_protobuf INTERFACE troupe_message_changes)
troupe_embed(troupe_rollouts troupe::rollouts::page_files page/rollouts.html page/rollouts.css page/rollouts.js)
add_subdirectory(cli)
