troupe_actor_library(troupe_chaos_mixed SOURCES application.cpp clients.cpp workload.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_http_client troupe_pipelines troupe_protobuf troupe_rollouts
            nlohmann_json::nlohmann_json)
