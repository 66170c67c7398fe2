# The node: its supervision tree, metrics, health and HTTP interface. Applications are modules of it.
troupe_actor_library(troupe_node
  SOURCES node_core.cpp module_plan.cpp node_telemetry.cpp node_metrics.cpp health.cpp running_tree.cpp actor_world.cpp scheduler.cpp
          module_context.cpp borrowed_threads.cpp fatal_signal.cpp node_http.cpp node_routes.cpp inspection_routes.cpp worker_figures.cpp warnings_holder.cpp
          process_identity.cpp tree.cpp sla_branch.cpp configured_children.cpp thread_priority.cpp watchdog.cpp
          timer_thread.cpp worker_process.cpp agent_setup.cpp orphan_reaper.cpp deadline_list.cpp
  LIBRARIES troupe_actors_sla troupe_supervision troupe_routing troupe_sla_report troupe_telemetry troupe_config
            troupe_http troupe_page nlohmann_json::nlohmann_json)
troupe_embed(troupe_node troupe::detail::node_files status_schemas.json)
target_compile_definitions(troupe_node PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
