#pragma once

#include <troupe/span_feed.hpp>

// The ways on which the texts of messages/failure_text.hpp enter and leave a tracer, beside the spans of routers.
// runtime/telemetry/span_feed.cpp defines them.

namespace troupe::detail {

/// Adds the span "traceback" below the attempt at `trace`, if that is recorded. It does not depend on the error that the caller
/// gets, which may hide the exception.
void record_traceback(tracer& traces, trace_id trace, std::string_view text);

/// Like `open_span_feed`, whose spans lack these texts.
[[nodiscard]] std::unique_ptr<span_feed> open_feed_with_failure_texts(const module_parts& parts,
                                                                      span_feed_options options);

}  // namespace troupe::detail
