# Jobs on a calendar.
troupe_actor_library(troupe_jobs SOURCES job_tables.cpp local_job.cpp scheduler.cpp job_routes.cpp jobs_module.cpp
  LIBRARIES troupe_core_jobs troupe_store nlohmann_json::nlohmann_json)
add_subdirectory(cli)
