# Pipelines of a source, services and a sink, and the module that shows them.
troupe_actor_library(troupe_pipelines
  SOURCES pipeline_api.cpp pipeline_state.cpp pipeline_worker.cpp pipeline_worker_items.cpp pipeline_metrics.cpp
          inlet_queue.cpp item_identities.cpp pipelines_module.cpp
  LIBRARIES troupe_core_pipelines troupe_runtime nlohmann_json::nlohmann_json)
troupe_embed(troupe_pipelines troupe::pipelines::page_files page/pipelines.html page/pipelines.js)
