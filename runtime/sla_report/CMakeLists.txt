# Reports on objectives as JSON, text and HTML, and Prometheus rules for them.
troupe_library(troupe_sla_report SOURCES prometheus_rules.cpp sla_report.cpp status_json.cpp
  LIBRARIES troupe_core_sla troupe_report nlohmann_json::nlohmann_json)
