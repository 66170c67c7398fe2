troupe_core_library(assessment
  SOURCES assess.cpp byte_run.cpp checks.cpp exposures.cpp handshakes.cpp message_guards.cpp paragraph.cpp redaction.cpp sessions.cpp
          xor_mask.cpp
  LIBRARIES troupe_core_grammar troupe_core_parser troupe_core_statistics troupe_tables troupe_re2 spdlog::spdlog)
