troupe_core_library(privacy SOURCES addresses.cpp subject.cpp)
