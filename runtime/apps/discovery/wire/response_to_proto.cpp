#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>
#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

void fill(Error& out, const error& error) {
  out.set_code(std::string(to_string(error.code)));
  out.set_what(clean_text(public_part(error.text)));
  out.set_retry_after_ms(in_milliseconds(error.retry_after));
}

void fill(StageReport& out, const stage_report& report) {
  out.set_stage(static_cast<Stage::Value>(static_cast<int>(report.stage) + 1));
  out.set_outcome(static_cast<Outcome::Value>(static_cast<int>(report.state) + 1));
  out.set_why(clean_text(public_part(report.reason)));
  out.set_predicted_ms(in_milliseconds(report.predicted));
  out.set_expected(report.expected);
  if (report.state == stage_report::outcome::skipped) return;
  out.set_started_ms(in_milliseconds(report.started));
  out.set_took_ms(in_milliseconds(report.elapsed));
}

void fill(GroupResult& out, const group_result& group, bool has_details) {
  const auto* classification =
      group.outcome && *group.outcome ? (*group.outcome)->found.protocol.get() : nullptr;
  if (group.input) fill(*out.mutable_group(), *group.input, classification);
  if (!group.outcome) {
    fill(*out.mutable_error(), group.outcome.error());
  } else if (*group.outcome != nullptr) {
    fill(*out.mutable_result(), **group.outcome);
    const auto& definition = (*group.outcome)->found.grammar;
    if (has_details && definition) fill(*out.mutable_details(), *group.input, definition);
  }
}

}  // namespace

Mode::Value to_proto(quality_mode mode) {
  return static_cast<Mode::Value>(static_cast<int>(mode) + 1);
}

Level::Value to_proto(validation_level level) {
  return static_cast<Level::Value>(static_cast<int>(level) + 1);
}

void fill(UnusedInput& out, const unused_input& unused) {
  out.set_reason(clean_text(unused.reason));
  out.set_messages(unused.messages);
  out.set_bytes(unused.bytes);
  out.set_first_place(clean_text(unused.first_place));
}

void fill(Group& out, const traffic_group& group, const classification* classification) {
  out.set_name(clean_text(group.name));
  out.set_transport(std::string(to_string(group.l4)));
  out.set_server_port(group.server_port);
  out.set_framing(clean_text(describe(group.frames)));
  out.set_framing_rule(clean_text(group.frames.text));
  out.set_skipped_bytes(group.frames.skipped_bytes);
  out.set_framing_confidence(group.frames.confidence);
  out.set_messages(static_cast<std::uint32_t>(group.messages.size()));
  out.set_bytes(group.bytes.size());
  out.set_messages_seen(group.messages_seen);
  out.set_bytes_seen(group.bytes_seen);
  for (std::size_t index = 0; index < group.flows.size(); ++index) {
    auto& added = *out.add_flows();
    added.set_client(clean_text(group.flows[index].client));
    added.set_server(clean_text(group.flows[index].server));
    added.set_opener_seen(group.flows[index].opener_seen);
    added.set_packets(group.flows[index].packets);
    if (classification != nullptr && index < classification->flows.size()) {
      fill(*added.mutable_verdict(), classification->flows[index]);
    }
  }
  for (const auto& unused : group.unused) fill(*out.add_unused(), unused);
  for (const auto& step : group.layers.path) out.add_path(clean_text(step));
  out.set_carrier(group.layers.carrier);
  out.set_encrypted(group.layers.encrypted);
  out.set_decrypted(group.layers.is_decrypted);
}

void fill(Result& out, const discovery_result& result) {
  out.set_request_id(std::to_string(result.id.value));
  out.set_trace_id(to_string(result.trace));
  out.set_input_hash(to_string(result.input));
  out.set_mode(to_proto(result.mode));
  out.set_confidence(result.confidence);
  out.set_partial(result.partial);
  out.set_in_time(result.in_time);
  out.set_from_cache(result.from_cache);
  if (result.from_cache) out.set_age_ms(in_milliseconds(result.age));
  if (result.fallback_used != fallback::none) {
    out.set_fallback(static_cast<Fallback::Value>(result.fallback_used));
    out.set_fallback_why(clean_text(public_part(result.fallback_why)));
  }
  out.set_took_ms(in_milliseconds(result.elapsed));
  out.set_budget_ms(in_milliseconds(result.budget));
  for (const auto& stage : result.stages) fill(*out.add_stages(), stage);
  const auto& found = result.found;
  if (found.stats) fill(*out.mutable_statistics(), *found.stats);
  if (found.grammar) fill(*out.mutable_format(), *found.grammar);
  if (found.parse) fill(*out.mutable_parse(), *found.parse);
  if (found.protocol) fill(*out.mutable_classification(), *found.protocol);
  if (found.validity) fill(*out.mutable_validation(), *found.validity);
}

void fill(DiscoverResponse& out, const discover_response& response) {
  out.set_input(clean_text(response.input));
  for (const auto& group : response.groups) fill(*out.add_results(), group, response.has_details);
  for (const auto& unused : response.unused) fill(*out.add_unused(), unused);
  out.set_read_as(clean_text(response.read_as));
  for (const auto& note : response.notes) out.add_notes(clean_text(note));
  if (response.error) fill(*out.mutable_error(), response.error);
  out.set_producer("troupe " TROUPE_VERSION);
}

}  // namespace troupe::wire
