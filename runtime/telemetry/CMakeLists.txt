# Where the runtime records spans. Modules read them from a feed.
troupe_library(troupe_tracer SOURCES tracer.cpp head_sampler.cpp trace_span.cpp trace_state.cpp span_feed.cpp
  LIBRARIES troupe_spans)

# The limits of this process.
troupe_library(troupe_control_group SOURCES control_group.cpp LIBRARIES troupe_messages)

# Logs and metrics.
troupe_library(troupe_telemetry
  SOURCES custom_metrics.cpp json_text.cpp log_line.cpp log.cpp memory_log.cpp metric_reader.cpp metrics.cpp process_metrics.cpp
          member_series.cpp open_metrics.cpp program_metrics.cpp recent_warnings.cpp recorded_requests.cpp
  LIBRARIES troupe_control_group troupe_tracer spdlog::spdlog prometheus-cpp::core)
