// Reads any bytes as a file of traces, as the response of a member, and as a header `tracestate`.

#include <troupe/support/trace_state.hpp>

#include "actors/modules/tracing/latency.hpp"
#include "actors/modules/tracing/root_cause.hpp"
#include "actors/modules/tracing/waterfall.hpp"
#include "runtime/modules/tracing/files/trace_file.hpp"
#include "tests/fuzz/must.hpp"

namespace troupe::tracing {
namespace {

void analyse_any(const std::vector<span>& spans) {
  span_set again;
  fuzz::must(!read_otlp({to_otlp(spans).SerializeAsString()}, again) &&
             again.spans.size() == spans.size());
  const std::vector<trace_tree> traces = assemble(spans);
  fuzz::must(analyse_latency(traces).operations.empty() == spans.empty());
  fuzz::must(!find_root_cause(traces).summary.empty());
  for (const trace_tree& tree : traces) {
    fuzz::must(waterfall_text(tree).find('\x1b') == std::string::npos);
    fuzz::must(!find_root_cause(tree, traces).summary.empty());
  }
}

}  // namespace
}  // namespace troupe::tracing

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace tracing = troupe::tracing;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const std::string state = tracing::outgoing_state(text, {.is_decided = true, .is_sampled = true});
  troupe::fuzz::must(state.find_first_of("\r\n") == std::string::npos &&
                     tracing::probability_in(state) == 1.0F);
  if (const auto read = tracing::read_trace_bytes(text)) {
    tracing::analyse_any(read->content.spans);
    const auto again = tracing::read_trace_bytes(to_json(read->content), troupe::trace_id{});
    troupe::fuzz::must(again && again->warnings.empty());
  }
  tracing::span_set of_member;
  if (!read_otlp(tracing::encoded_traces{text}, of_member)) tracing::analyse_any(of_member.spans);
  return 0;
}
