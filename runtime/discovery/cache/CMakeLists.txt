# Data that is kept outside of the process. Each engine has one adapter file here, and only that
# file includes the engine's header.
troupe_library(troupe_cache_io SOURCES output_file.cpp redis_client.cpp redis_io.cpp saved_answers.cpp
  LIBRARIES troupe_core_cache troupe_http_get troupe_hiredis Threads::Threads)
# Only this file may see the names and macros of hiredis.
set_source_files_properties(redis_io.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
