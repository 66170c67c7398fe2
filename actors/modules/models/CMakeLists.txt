troupe_core_library(models SOURCES minisign.cpp manifest.cpp trust.cpp
  LIBRARIES troupe_sodium nlohmann_json::nlohmann_json)
