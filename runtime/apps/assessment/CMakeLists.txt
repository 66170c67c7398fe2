# What needs no node: controls, reports in JSON, and the messages to and from a language model.
troupe_library(troupe_assessment_reports SOURCES chat.cpp controls.cpp json_report.cpp summary.cpp
  LIBRARIES troupe_core_assessment troupe_xxhash yaml-cpp nlohmann_json::nlohmann_json)
troupe_embed(troupe_assessment_reports troupe::assessment::shipped_files ../../../config/controls.yaml)

troupe_actor_library(troupe_assessment SOURCES assessment_module.cpp chat_client.cpp chat_server.cpp steps.cpp
  LIBRARIES troupe_assessment_reports troupe_discovery troupe_http_client)
add_subdirectory(cli)
