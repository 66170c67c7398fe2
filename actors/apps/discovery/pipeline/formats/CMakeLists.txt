# What users do with a format: read it as text, compare two, refine one, see the order of messages.
troupe_discovery_core(formats
  SOURCES format_diff.cpp format_rows.cpp format_text.cpp merge_ends.cpp refine.cpp state_machine.cpp
          state_machine_text.cpp format_identity.cpp
  LIBRARIES troupe_core_parser troupe_core_grammar troupe_core_statistics troupe_xxhash)
