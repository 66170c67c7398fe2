#include "actors/apps/discovery/ingest/layer_builder.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::ingest {
namespace {

using carriers::decryption;

std::string_view advice_for(decryption outcome) {
  switch (outcome) {
    case decryption::complete: break;
    case decryption::no_handshake:
      return "no handshake in the capture; capture from before the connection opens, and give a "
             "key log with --tls-keys FILE";
    case decryption::no_keys:
      return "no keys; run the client or the server with SSLKEYLOGFILE=FILE while you capture, and "
             "give --tls-keys FILE";
    case decryption::unsupported:
      return "a version or cipher suite that is not decrypted; it takes TLS 1.2 or 1.3 without "
             "compression, and one of OpenSSL's suites with AES, ChaCha20, Camellia or ARIA";
    case decryption::incomplete_keys:
      return "only a part of the secrets in the key log; give the whole log with --tls-keys FILE";
    case decryption::wrong_keys:
      return "keys that do not fit, or damaged records; give the unchanged key log with --tls-keys "
             "FILE";
  }
  return {};
}

std::string encrypted_text(const std::map<decryption, std::uint64_t>& connections) {
  std::uint64_t total = 0;
  for (const auto& [outcome, count] : connections) total += count;
  std::vector<std::string> parts;
  for (const auto& [outcome, count] : connections) {
    if (outcome == decryption::complete) continue;
    parts.push_back(
        concat({std::to_string(count), " of ", std::to_string(total), " TLS connection",
                total == 1 ? "" : "s", count == 1 ? " has " : " have ", advice_for(outcome)}));
  }
  return parts.empty() ? "" : concat({"encrypted: ", join(parts, ". ")});
}

std::string_view main_carrier(const carrier_facts& facts) {
  std::uint64_t carried = 0;
  for (const auto& [name, bytes] : facts.carried_bytes) carried += bytes;
  if (carried <= facts.other_bytes) return {};
  return std::ranges::max_element(facts.carried_bytes, {},
                                  [](const auto& entry) { return entry.second; })
      ->first;
}

}  // namespace

void place_within(traffic_group& inner, const traffic_group_ptr& outer, const std::string& layer) {
  group_layers& layers = inner.layers;
  layers.path = outer->layers.path.empty() ? std::vector{outer->name} : outer->layers.path;
  layers.path.push_back(layer);
  layers.is_decrypted = outer->layers.is_decrypted || layer == carriers::tls_layer;
  layers.outer = outer;
  inner.name = join(layers.path, " / ");
  inner.l4 = outer->l4;
  inner.tunnels = outer->tunnels;
  inner.server_port = 0;
  if (inner.frames.kind == framing::method::datagram) inner.frames = {};
  for (flow& connection : inner.flows) connection.client_port = connection.server_port = 0;
}

layer_builder::layer_builder(const ingest_options& options) : traffic_(options) {
  traffic_.shared.message_limit_bytes = options.message_limit_bytes;
  add_keys(options.log.tls_keys);
}

void layer_builder::add_piece(conversation& flow, const stream_piece& piece, bool from_a) {
  constexpr std::uint64_t max_expansion = 100;
  if (flow.id >= flows_.size()) flows_.resize(flow.id + std::size_t{1});
  std::unique_ptr<layered_flow>& layered = flows_[flow.id];
  if (!layered) layered = std::make_unique<layered_flow>(traffic_, flow);
  traffic_.shared.allowance_bytes += max_expansion * piece.bytes.size();
  held_bytes_ -= layered->held_bytes();
  layered->feed({.bytes = as_text(piece.bytes),
                 .side = from_a ? 0U : 1U,
                 .gap_before = piece.gap_before,
                 .starts_stream = piece.starts_stream,
                 .order = piece.order,
                 .origin = piece.origin});
  held_bytes_ += layered->held_bytes();
  if (held_bytes_ > traffic_.options.held_budget_bytes) release_held(piece.origin);
}

// Ends the carriers that hold most, until a quarter of the budget is free again.
void layer_builder::release_held(const packet_origin& origin) {
  std::vector<std::pair<std::size_t, layered_flow*>> holders;
  for (const auto& layered : flows_)
    if (layered && layered->held_bytes() > 0)
      holders.emplace_back(layered->held_bytes(), layered.get());
  std::ranges::stable_sort(holders, std::greater{}, [](const auto& entry) { return entry.first; });
  for (const auto& [bytes, layered] : holders) {
    if (held_bytes_ <= traffic_.options.held_budget_bytes / 4 * 3) break;
    layered->add_problem("a connection was given up, over the budget for incomplete messages",
                         origin);
    layered->finish();
    held_bytes_ -= bytes;
  }
}

void layer_builder::end_streams() {
  for (const auto& layered : flows_)
    if (layered) layered->finish();
}

// The server of a flow, and so its group, may only be known now. Streams that were cut stay in their group.
std::map<std::string, layer_builder::group_facts> layer_builder::end_flows() {
  std::map<std::string, group_facts> groups;
  const auto add_inner = [&](const layered_flow& outer, const layered_flow& inner) {
    conversation& flow = inner.flow();
    flow.a_is_server = outer.flow().a_is_server;
    if (!flow.tcp || !flow.tcp->cutter) flow.key.number = outer.flow().key.number;
    group_facts& facts = groups[group_name(flow.key)];
    facts.found.add(inner.facts());
    facts.layer = inner.layers().back();
    facts.outer_name = group_name(outer.flow().key);
  };
  const auto has_carrier = [](const auto& layered) {
    return layered && !layered->facts().carried_bytes.empty();
  };
  if (std::ranges::none_of(flows_, has_carrier)) return groups;
  for (const auto& layered : flows_) {
    if (!layered) continue;
    layered->merge_topics();
    groups[group_name(layered->flow().key)].found.add(layered->facts());
    layered->for_each_inner(add_inner);
  }
  return groups;
}

void layer_builder::describe_carrier(traffic_group& group, const carrier_facts& facts) {
  group.layers.carrier = main_carrier(facts);
  group.layers.encrypted = encrypted_text(facts.tls_connections);
  const bool has_bad_keys = facts.tls_connections.contains(decryption::wrong_keys) ||
                            facts.tls_connections.contains(decryption::incomplete_keys);
  if (!group.layers.encrypted.empty())
    (has_bad_keys && !traffic_.options.log.tls_keys.empty() ? warnings_ : notes_)
        .push_back(concat({group.name, ": ", group.layers.encrypted}));
  for (const unused_input& problem : facts.problems.records())
    notes_.push_back(
        concat({group.name, ": ", problem.reason, " (", std::to_string(problem.messages),
                ", first at ", problem.first_place, ")"}));
}

std::vector<traffic_group_ptr> layer_builder::finish(const group_list& outer_groups,
                                                     const service_census& census) {
  notes_.clear();
  warnings_.clear();
  const std::map<std::string, group_facts> facts = end_flows();
  tally rejected;
  group_list all = outer_groups;
  std::ranges::move(traffic_.store.finish(census, rejected), std::back_inserter(all));
  for (const unused_input& unused : rejected.records())
    notes_.push_back(concat({"not opened: ", unused.reason, ", first ", unused.first_place}));
  // A name is longer than that of the group around it, so in this order that one is complete.
  std::map<std::string, std::shared_ptr<traffic_group>> by_name;
  for (const auto& group : all)
    if (facts.contains(group->name)) by_name.emplace(group->name, group);
  for (auto& [name, group] : by_name) {
    const group_facts& own = facts.at(name);
    const auto outer = by_name.find(own.outer_name);
    if (!own.layer.empty() && (outer == by_name.end() || !outer->second)) {
      group.reset();  // The group around it is over the limit of groups.
      continue;
    }
    if (!own.layer.empty()) place_within(*group, outer->second, own.layer);
    has_decrypted_ |= group->layers.is_decrypted;
    describe_carrier(*group, own.found);
  }
  std::erase_if(all, [&](const auto& group) {
    return by_name.contains(group->name) && !by_name.at(group->name);
  });
  flows_.clear();
  traffic_.flows.clear();
  traffic_.topics.clear();
  held_bytes_ = 0;
  return {all.begin(), all.end()};
}

void layer_builder::describe(ingest_report& report) const {
  traffic_.store.describe(report);
  std::ranges::copy(notes_, std::back_inserter(report.notes));
  if (std::string problem = traffic_.shared.keys.problem(); !problem.empty())
    report.notes.push_back(std::move(problem));
  std::vector<std::string> warnings = warnings_;
  if (warnings.empty() && !has_decrypted_ && !traffic_.options.log.tls_keys.empty())
    warnings.emplace_back(
        "--tls-keys decrypted nothing; it takes TLS 1.2 or 1.3 with a current cipher suite, and "
        "the "
        "key log that was written during this capture");
  for (const std::string& warning : warnings) add_warning(report, warning);
}

}  // namespace troupe::ingest
