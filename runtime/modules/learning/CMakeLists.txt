# Findings and feedback in the store. It needs no node.
troupe_library(troupe_learning_store
  SOURCES schema.cpp rows.cpp workspace.cpp intake.cpp backlog.cpp changes.cpp
          ranked_pages.cpp views.cpp upkeep.cpp learning_health.cpp documents.cpp
  LIBRARIES troupe_core_learning_import troupe_store_core troupe_pseudonyms troupe_unicode nlohmann_json::nlohmann_json)

# For modules that report findings, also in programs without this one.
troupe_library(troupe_finding_reporter SOURCES finding_reporter.cpp LIBRARIES troupe_http_rules)

troupe_actor_library(troupe_learning SOURCES learning_module.cpp learning_metrics.cpp learning_routes.cpp
  LIBRARIES troupe_learning_store troupe_jobs)
troupe_embed(troupe_learning troupe::learning::page_files
  page/findings.html page/findings.css page/findings.js page/insights.html page/insights.css page/insights.js)
add_subdirectory(cli)
add_subdirectory(retraining)
