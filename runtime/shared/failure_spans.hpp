#pragma once

#include <troupe/span_feed.hpp>

#include "messages/span.hpp"

// The ways on which the texts of messages/failure_text.hpp enter and leave a tracer, beside the spans of routers.
// runtime/telemetry/span_feed.cpp defines them.

namespace troupe::detail {

/// Adds the span "traceback" below the attempt at `trace`, if that is recorded. It does not depend on the error that the caller
/// gets, which may hide the exception.
void record_traceback(tracer& traces, trace_id trace, std::string_view text);

/// The feed of the module that completes the sampler `errors`. Its spans have these texts, and while it is the only feed,
/// `take` leaves out those for which a `brief_call` stands.
class collector_feed : public span_feed {
 public:
  [[nodiscard]] virtual std::vector<tracing::brief_call> take_brief_calls() = 0;
  /// Calls `visit` with both spans, as `take` would.
  virtual void expand(const tracing::brief_call& call,
                      const std::function<void(const ended_span&)>& visit) = 0;
};

[[nodiscard]] std::unique_ptr<collector_feed> open_collector_feed(const module_parts& parts,
                                                                  span_feed_options options);

}  // namespace troupe::detail
