troupe_discovery_core(statistics
  SOURCES columns.cpp content.cpp frequent.cpp sampling.cpp statistics.cpp)
