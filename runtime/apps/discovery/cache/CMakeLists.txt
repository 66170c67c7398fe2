# Data that is kept outside of the process. Each engine has one adapter file here, and only that
# file includes the engine's header.
troupe_library(troupe_cache_io SOURCES saved_answers.cpp LIBRARIES troupe_core_cache troupe_http_get troupe_redis)
