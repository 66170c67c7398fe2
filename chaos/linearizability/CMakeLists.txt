troupe_library(troupe_linearizability SOURCES call_history.cpp history_report.cpp models.cpp order_search.cpp shrink.cpp
  LIBRARIES troupe_report spdlog::spdlog)
