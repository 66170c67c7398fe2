# Threat detection. base/ has the values that all other folders share.
troupe_core_library(detection_base SOURCES base/address.cpp base/incident.cpp base/web_facts.cpp LIBRARIES troupe_core_address)

troupe_core_library(detection
  SOURCES packets/payload_facts.cpp packets/open_flow.cpp packets/flow_table.cpp features/flow_features.cpp
          features/domain_history.cpp features/pair_history.cpp features/traffic_history.cpp
          network/home_network.cpp network/host_roles.cpp network/network_past.cpp network/partial_records.cpp
          features/traffic_past.cpp statistics/statistics.cpp statistics/flow_tests.cpp statistics/floods.cpp statistics/scans.cpp
          statistics/logins.cpp statistics/tunnels.cpp statistics/beacons.cpp statistics/malware.cpp
          statistics/anomalies.cpp features/behaviour_history.cpp features/name_shape.cpp
          packets/content_reader.cpp features/contact_history.cpp features/name_facts.cpp statistics/host_score.cpp
          past_rows.cpp peer_names.cpp story.cpp story_book.cpp outside/alert_evidence.cpp vote.cpp pipeline.cpp
  LIBRARIES troupe_core_detection_base troupe_tables troupe_psl spdlog::spdlog)

add_subdirectory(records)
add_subdirectory(outside)
add_subdirectory(rules)
add_subdirectory(models)
add_subdirectory(baseline)
