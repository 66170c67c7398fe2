# Which traces are kept, and what they say.
troupe_core_library(tracing
  SOURCES trace_tree.cpp waterfall.cpp latency.cpp service_map.cpp usual_calls.cpp origins.cpp visits.cpp surge.cpp
          comparison.cpp changes.cpp link_ends.cpp service_evidence.cpp root_cause.cpp tail_sampler.cpp trace_store.cpp trace_index.cpp
          export_queue.cpp time_spent.cpp trace_baseline.cpp
  LIBRARIES troupe_spans)
