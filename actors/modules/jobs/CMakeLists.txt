troupe_core_library(jobs SOURCES calendar.cpp run_state.cpp LIBRARIES troupe_cctz spdlog::spdlog)
