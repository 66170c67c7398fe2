# What the commands and the node share: inputs become flow records, and incidents become JSON.
troupe_library(troupe_detection_input SOURCES packet_flows.cpp traffic_input.cpp protocol_names.cpp incident_json.cpp
  LIBRARIES troupe_core_detection troupe_core_detection_records troupe_core_ingest troupe_core_classifier
            troupe_incident_explanation troupe_codecs nlohmann_json::nlohmann_json OpenSSL::Crypto)

# Why the models and the vote gave their answers.
troupe_library(troupe_incident_explanation SOURCES incident_explainer.cpp LIBRARIES troupe_core_explanation troupe_core_detection_base)
