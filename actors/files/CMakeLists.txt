# Opens, unpacks and reads the files that users give, for the modules and the applications.
troupe_core_library(input_file SOURCES byte_source.cpp unpacking.cpp input_file.cpp
  LIBRARIES troupe_tables ZLIB::ZLIB troupe_zstd troupe_lzma)
troupe_core_library(json_reader SOURCES json_reader.cpp LIBRARIES troupe_messages $<BUILD_INTERFACE:troupe_rapidjson>)
