# Opens, unpacks and reads the files that users give, for the modules and the applications.
troupe_core_library(byte_source SOURCES byte_source.cpp LIBRARIES troupe_tables ZLIB::ZLIB)
troupe_core_library(unpacking SOURCES unpacking.cpp LIBRARIES troupe_core_byte_source troupe_zstd troupe_lzma)
troupe_library(troupe_no_unpacking SOURCES no_unpacking.cpp LIBRARIES troupe_core_byte_source)
troupe_core_library(input_file SOURCES input_file.cpp LIBRARIES troupe_core_byte_source)
troupe_optional_link(troupe_core_input_file core_unpacking no_unpacking)
