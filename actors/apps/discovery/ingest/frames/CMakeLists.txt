# From streams of bytes to frames: the rule, its syntax, the cutter and the search.
troupe_discovery_core(frames
  SOURCES framing.cpp frame_check.cpp frame_cutter.cpp candidates.cpp checksum_scan.cpp trial.cpp line_guard.cpp
          frame_edges.cpp packet_fit.cpp sized_marks.cpp cut_audit.cpp frame_doubts.cpp frame_search.cpp checksum_syntax.cpp
          start_mark.cpp
  LIBRARIES troupe_core_grammar troupe_core_parser)
