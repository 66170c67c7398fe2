#include "actors/apps/detection/past_rows.hpp"

#include <fmt/core.h>

#include <cmath>

#include "actors/apps/detection/features/traffic_history.hpp"
#include "actors/apps/detection/statistics/host_score.hpp"

namespace troupe::detection {
namespace {

template <class Enum>
bool keep_by_name(past_facts& facts, std::string_view fact, std::span<const std::string_view> names,
                  Enum& value) {
  std::string name = facts.is_reading() ? "" : own_word(name_of(value));
  facts(fact, name);
  const std::optional<Enum> found = find_named<Enum>(names, bare_word(name));
  value = found.value_or(value);
  return found.has_value();
}

// Returns false for a damaged row.
bool keep_sign(past_facts& facts, sign& kept) {
  constexpr std::size_t max_measurements = 16;
  using any_number = past_facts::any_number;
  evidence& reason = kept.reason;
  if (!keep_by_name(facts, "engine", engine_names, reason.engine) ||
      !keep_by_name(facts, "kind", threat_names, reason.kind) ||
      !keep_by_name(facts, "severity", severity_names, reason.level))
    return false;
  facts("detector", reason.detector);
  facts("summary", reason.summary);
  facts("score", any_number{reason.score}, reason.is_sure);
  facts("weight", kept.weight);
  facts("seen", kept.first_seen, kept.last_seen);
  facts("flows", kept.flows, kept.has_more_peers);
  facts("incident", kept.incident_id);
  if (facts.has("target_name", !kept.target_name.empty())) facts("target_name", kept.target_name);
  flow_key& key = kept.flow.key;
  facts("example", kept.flow.start, key.transport, key.source_port, key.target_port,
        kept.flow.protocol);
  for (std::size_t index = 0; index < max_measurements; ++index) {
    const std::string name = fmt::format("measurement_{}", index);
    if (!facts.has(name, index < reason.measurements.size())) break;
    measurement& each =
        facts.is_reading() ? reason.measurements.emplace_back() : reason.measurements[index];
    facts(name, each.name, any_number{each.value}, any_number{each.threshold},
          any_number{each.usual});
  }
  return facts.is_intact() && !std::isnan(kept.weight);
}

}  // namespace

past_row row_of_sign(sign kept) {
  past_facts facts;
  keep_sign(facts, kept);
  past_row row{.host = kept.flow.key.source.text(),
               .peer = kept.flow.key.target.text(),
               .facts = facts.text(),
               .group = past_group::signs};
  row.service = sign_name(row);
  return row;
}

std::string sign_name(const past_row& row) {
  return fmt::format("{}{:x}", past_row::sign_prefix,
                     stable_hash(fmt::format("{} {} {}", row.host, row.peer, row.facts)));
}

std::optional<sign> sign_of_row(const past_row& row) {
  // The evidence of some sensors names only one host.
  const auto host_in = [](const std::string& text) {
    return text == address{}.text() ? address{} : address::parse(text);
  };
  const std::optional<address> source = host_in(row.host);
  const std::optional<address> target = host_in(row.peer);
  if (!source || !target) return std::nullopt;
  sign kept{.flow = {.key = {.source = *source, .target = *target}}};
  past_facts facts(row.facts);
  if (!keep_sign(facts, kept)) return std::nullopt;
  kept.reason.facts = named_facts(kept.reason);
  return kept;
}

// Tables of one entry take each row on trial, so that the real ones get no part of a damaged row.
std::size_t drop_unreadable(network_past& past) {
  return std::erase_if(past.rows, [](const past_row& row) {
    if (row.format < 1 || row.format > past_row::latest_format) return true;
    if (is_sign_row(row)) return !sign_of_row(row);
    return !traffic_history(1, nullptr).restore(row, false);
  });
}

}  // namespace troupe::detection
