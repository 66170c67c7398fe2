#include "chaos/kit/recent_spans.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/telemetry/trace_text.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::chaos {

void recent_spans::watch(detail::tracer& traces, duration clock_lead) {
  constexpr std::size_t max_spans = 50'000;
  tracers_.push_back(traces.shared_from_this());
  traces.configure({.kind = tracing::sampler_kind::all}, 0);
  traces.observe([spans = spans_, clock_lead](const tracing::span& ended) {
    if (spans->size() == max_spans) spans->pop_front();
    tracing::span& kept = spans->emplace_back(ended);
    kept.start -= clock_lead;
    kept.end -= clock_lead;
  });
}

std::string recent_spans::waterfall_of(const trace_id& trace) const {
  std::vector<tracing::span> own;
  std::ranges::copy_if(*spans_, std::back_inserter(own),
                       [&](const tracing::span& each) { return each.trace == trace; });
  if (own.empty())
    return concat({"trace ", to_string(trace), ": none of the latest spans is of this request\n"});
  return tracing::text_of_trace(std::move(own));
}

}  // namespace troupe::chaos
