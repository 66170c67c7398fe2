troupe_core_library(pipelines SOURCES flow.cpp flow_failures.cpp)
