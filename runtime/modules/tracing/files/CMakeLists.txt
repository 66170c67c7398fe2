# Reads the traces that other systems have saved. It stands apart, so that a node alone needs no library for unpacking.
troupe_library(troupe_tracing_files SOURCES json_cursor.cpp json_fields.cpp flat_span.cpp trace_json.cpp shared_ids.cpp trace_file.cpp
  LIBRARIES troupe_tracing troupe_core_input_file troupe_core_json_reader troupe_codecs)
