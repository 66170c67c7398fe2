# Jobs on a calendar.
troupe_actor_library(troupe_jobs
  SOURCES job_tables.cpp open_attempt.cpp scheduler.cpp planner.cpp job_routes.cpp jobs_module.cpp
  LIBRARIES troupe_core_jobs troupe_store nlohmann_json::nlohmann_json)
add_subdirectory(cli)
