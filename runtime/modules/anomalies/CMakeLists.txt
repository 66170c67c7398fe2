# Watches the metrics of a node.
troupe_actor_library(troupe_anomalies
  SOURCES anomalies_module.cpp incident_book.cpp incident_forms.cpp incident_route.cpp learned_table.cpp series_feed.cpp
          past_keeper.cpp past_route.cpp shard.cpp signals.cpp
  LIBRARIES troupe_core_anomalies troupe_store nlohmann_json::nlohmann_json)
troupe_embed(troupe_anomalies troupe::anomalies::page_files page/past.html page/past.css page/past.js page/cluster_past.js page/time_chart.js)

# Reads saved series and tables, and writes reports on them.
troupe_library(troupe_anomaly_files
  SOURCES files/number_table.cpp files/range_query.cpp cli/replay_report.cpp files/saved_series.cpp files/saved_table.cpp
          files/table_shape.cpp files/missing_points.cpp
  LIBRARIES troupe_core_anomalies troupe_tables troupe_unicode troupe_report spdlog::spdlog nlohmann_json::nlohmann_json)
add_subdirectory(cli)
