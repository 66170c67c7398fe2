#include "actors/apps/discovery/ingest/group_store.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/group_build.hpp"

namespace troupe::ingest {

namespace {

// The framing rule of a group is learnt from this many bytes. Later bytes are cut as they come.
constexpr std::uint64_t enough_to_learn_bytes = std::uint64_t{4} << 20U;

constexpr std::uint64_t with_slack(std::uint64_t budget) noexcept { return budget + budget / 4; }

void count_message(conversation& flow, std::uint64_t bytes) {
  ++flow.messages;
  flow.bytes += bytes;
}

}  // namespace

void group_store::add_flow(conversation& flow) { services_[flow.key].flow_ids.push_back(flow.id); }

void group_store::add_message(conversation& flow, byte_view bytes, bool from_a,
                              const packet_origin& origin) {
  if (!options_.keeps_messages) return count_message(flow, bytes.size());
  auto& service = services_[flow.key];
  const auto kept = at_most(bytes, options_.message_limit_bytes);
  pool_message(service, flow,
               {.bytes = kept,
                .order = origin.packet,
                .origin = origin,
                .from_a = from_a,
                .wire_bytes = bytes.size()});
}

void group_store::add_opening(conversation& flow, const stream_piece& piece, bool from_a) {
  const auto sent = std::count_if(flow.opening.begin(), flow.opening.end(),
                                  [&](const auto& opening) { return opening.from_a == from_a; });
  if (sent >= std::int64_t{opening_limit::segments_per_direction}) return;
  const auto kept = at_most(piece.bytes, opening_limit::segment_bytes);
  const auto cost = kept.size() + sizeof(opening_segment);
  if (opening_bytes_ + cost > options_.opening_budget_bytes) {
    return add_unused(flow, "opening of a flow, over the budget for openings", kept.size(),
                      piece.origin);
  }
  opening_bytes_ += cost;
  segment kept_segment;
  kept_segment.offset = static_cast<std::uint32_t>(flow.opening_bytes.size());
  kept_segment.size = static_cast<std::uint32_t>(kept.size());
  kept_segment.wire_size = piece.wire_bytes;
  kept_segment.packet = static_cast<std::uint32_t>(piece.origin.flow_packet);
  flow.opening.push_back({kept_segment, piece.order, from_a});
  flow.opening_bytes.insert(flow.opening_bytes.end(), kept.begin(), kept.end());
}

void group_store::add_unused(conversation& flow, std::string_view reason, std::uint64_t bytes,
                             const packet_origin& origin) {
  services_[flow.key].unused.add(reason, 1, bytes, packet_label(origin.packet));
}

void group_store::pool_message(service_traffic& service, conversation& flow,
                               const cut_message& message) {
  count_message(flow, message.wire_bytes);
  if (message.wire_bytes > message.bytes.size()) {
    service.unused.add("end of a message over the limit of " +
                           std::to_string(options_.message_limit_bytes) + " bytes",
                       1, message.wire_bytes - message.bytes.size(),
                       packet_label(message.origin.packet));
  }
  pooled_message pooled;
  pooled.order = message.order;
  pooled.serial = ++serial_;
  pooled.source = message.origin.packet;
  pooled.time = message.origin.time;
  pooled.flow = flow.id;
  pooled.from_a = message.from_a;
  pooled_bytes_ -= service.pool.used_bytes();
  service.pool.add(pooled, message.bytes, options_.seed);
  pooled_bytes_ += service.pool.used_bytes();
  fit_budgets(service);
}

void group_store::fit_budgets(service_traffic& service) {
  if (service.pool.payload_bytes() > with_slack(options_.group_budget_bytes) ||
      service.pool.messages().size() > with_slack(options_.group_budget_messages)) {
    pooled_bytes_ -= service.pool.used_bytes();
    service.pool.shrink(options_.group_budget_bytes, options_.group_budget_messages);
    pooled_bytes_ += service.pool.used_bytes();
  }
  if (pooled_bytes_ <= options_.total_budget_bytes) return;
  // Shrink the largest groups to one common size, so that a quarter of the budget is free again.
  const auto goal = options_.total_budget_bytes - options_.total_budget_bytes / 4;
  std::vector<service_traffic*> by_size;
  for (auto& [key, candidate] : services_) by_size.push_back(&candidate);
  std::sort(by_size.begin(), by_size.end(), [](const service_traffic* a, const service_traffic* b) {
    return a->pool.used_bytes() < b->pool.used_bytes();
  });
  auto remaining = goal;
  for (std::size_t i = 0; i < by_size.size(); ++i) {
    const auto level = remaining / (by_size.size() - i);
    auto& pool = by_size[i]->pool;
    const auto used = pool.used_bytes();
    if (used > level) {
      const auto payload = static_cast<double>(pool.payload_bytes());
      const auto ratio = static_cast<double>(level) / static_cast<double>(used);
      const auto count = static_cast<double>(pool.messages().size());
      pool.shrink(static_cast<std::uint64_t>(payload * ratio),
                  static_cast<std::uint64_t>(count * ratio));
    }
    remaining -= std::min(remaining, pool.used_bytes());
    pooled_bytes_ = pooled_bytes_ - used + pool.used_bytes();
  }
}

void group_store::add_piece(conversation& flow, const stream_piece& piece, bool from_a) {
  if (!options_.keeps_messages) return count_message(flow, piece.wire_bytes);
  auto& service = services_[flow.key];
  auto& tcp = *flow.tcp;
  if (service.cutting) {
    if (!tcp.held_pieces.empty() || !tcp.cutter) cut_held(service, flow);
    return cut(service, flow, piece, from_a);
  }
  const auto size = static_cast<std::uint32_t>(piece.bytes.size());
  tcp.held_pieces.push_back({piece, size, from_a});
  tcp.held_pieces.back().piece.bytes = {};
  tcp.held_bytes.insert(tcp.held_bytes.end(), piece.bytes.begin(), piece.bytes.end());
  const auto cost = size + sizeof(held_piece);
  service.held_bytes += cost;
  held_bytes_ += cost;
  if (service.held_bytes > enough_to_learn_bytes) learn_rule(service);
  if (held_bytes_ > options_.held_budget_bytes) release_held();
}

void group_store::learn_rule(service_traffic& service, bool is_input_over) {
  tcp_samples streams{.is_complete = is_input_over};
  std::uint64_t total = 0;
  std::uint64_t opened_bytes = 0;
  for (const auto id : service.flow_ids) {
    if (service.cutting || total > enough_to_learn_bytes) break;
    if (!flows_[id].tcp || flows_[id].tcp->held_pieces.empty()) continue;
    add_stream_samples(flows_[id], streams);
    total += flows_[id].tcp->held_bytes.size();
    if (flows_[id].is_opened) opened_bytes += flows_[id].tcp->held_bytes.size();
  }
  // A stated rule is meant for what a carrier has in it.
  const std::string stated = opened_bytes * 2 > total ? "" : options_.log.framing;
  if (!service.cutting) service.cutting = choose_tcp_framing(streams, stated);
  streams = {};
  for (const auto id : service.flow_ids) {
    if (flows_[id].tcp) cut_held(service, flows_[id]);
  }
  held_bytes_ -= std::min(held_bytes_, service.held_bytes);
  service.held_bytes = 0;
}

void group_store::cut(service_traffic& service, conversation& flow, const stream_piece& piece,
                      bool from_a) {
  const auto keep = [&](const cut_message& message) { pool_message(service, flow, message); };
  auto& cutter = *flow.tcp->cutter;
  pending_bytes_ -= cutter.pending_bytes();
  cutter.feed(piece, from_a, keep);
  pending_bytes_ += cutter.pending_bytes();
  if (pending_bytes_ > options_.held_budget_bytes) release_pending();
}

// Called when the incomplete messages of all connections exceed the budget. Ends the longest ones,
// so that a quarter of the budget is free again.
void group_store::release_pending() {
  std::vector<std::pair<std::uint64_t, conversation*>> by_size;
  for (auto& flow : flows_) {
    if (!flow.tcp || !flow.tcp->cutter) continue;
    if (const auto size = flow.tcp->cutter->pending_bytes(); size > 0) {
      by_size.emplace_back(size, &flow);
    }
  }
  std::stable_sort(by_size.begin(), by_size.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  for (const auto& [size, flow] : by_size) {
    if (pending_bytes_ <= options_.held_budget_bytes / 4 * 3) break;
    auto& service = services_[flow->key];
    flow->tcp->cutter->finish(
        [&, owner = flow](const cut_message& message) { pool_message(service, *owner, message); });
    pending_bytes_ -= size;
  }
}

void group_store::cut_held(service_traffic& service, conversation& flow) {
  auto& tcp = *flow.tcp;
  if (!tcp.cutter)
    tcp.cutter.emplace(
        service.cutting->rule, options_.message_limit_bytes,
        stream_cutter::options{.a_is_client = a_is_client(flow), .marks = service.cutting->marks});
  // Pieces behind a hole are delivered late, possibly after newer ones of the other side.
  std::vector<std::size_t> offsets;
  std::size_t offset = 0;
  for (const auto& held : tcp.held_pieces) {
    offsets.push_back(offset);
    offset += held.size;
  }
  std::vector<std::uint32_t> sequence(tcp.held_pieces.size());
  for (std::uint32_t i = 0; i < sequence.size(); ++i) sequence[i] = i;
  std::stable_sort(sequence.begin(), sequence.end(), [&](std::uint32_t a, std::uint32_t b) {
    return tcp.held_pieces[a].piece.order < tcp.held_pieces[b].piece.order;
  });
  for (const auto i : sequence) {
    auto& held = tcp.held_pieces[i];
    held.piece.bytes = byte_view(tcp.held_bytes).subspan(offsets[i], held.size);
    cut(service, flow, held.piece, held.from_a);
  }
  free_memory(tcp.held_pieces);
  free_memory(tcp.held_bytes);
}

void group_store::release_held() {
  std::vector<service_traffic*> by_size;
  for (auto& [key, service] : services_) {
    if (service.held_bytes > 0) by_size.push_back(&service);
  }
  std::sort(by_size.begin(), by_size.end(), [](const service_traffic* a, const service_traffic* b) {
    return a->held_bytes > b->held_bytes;
  });
  for (auto* service : by_size) {
    if (held_bytes_ <= options_.held_budget_bytes - options_.held_budget_bytes / 4) break;
    learn_rule(*service);
  }
}

void group_store::finish_cutting(service_traffic& service) {
  for (const auto id : service.flow_ids) {
    auto& flow = flows_[id];
    if (!flow.tcp || !flow.tcp->cutter) continue;
    flow.tcp->cutter->finish(
        [&](const cut_message& message) { pool_message(service, flow, message); });
    service.unused.add(flow.tcp->cutter->unused().records());
    service.cutting->rule.skipped_bytes += skipped_bytes_of(*flow.tcp->cutter);
    service.cutting->flaws += flow.tcp->cutter->flaws();
    service.cutting->has_overrun_packets |= flow.tcp->cutter->has_overrun_packets();
    flow.tcp.reset();
  }
}

void group_store::settle_rule(const service_key& key, service_traffic& service) {
  tcp_framing& cutting = *service.cutting;
  for (const std::string& note : cutting.notes)
    notes_.push_back(concat({group_name(key), ": ", note}));
  // While it holds, a rule that the packets confirm skips only what the capture has in part.
  const bool rests_on_packets = cutting.rule.kind != framing::method::direction_and_pause;
  const bool is_out_of_step = cutting.expects_packet_ends && cutting.has_overrun_packets;
  if (rests_on_packets && cutting.flaws == 0 && !is_out_of_step) {
    cutting.rule.confidence = cutting.rule.explained_share;
    return;
  }
  std::uint64_t used_bytes = 0;
  for (const auto id : service.flow_ids) used_bytes += flows_[id].bytes;
  if (!rests_on_packets && !cutting.rule.text.empty() && used_bytes + cutting.rule.skipped_bytes > 0)
    notes_.push_back(concat({group_name(key), ": the streams were cut into frames by ",
                             cutting.choice.description(), " (", framing_option(cutting.rule), ")"}));
  const std::string doubt =
      is_out_of_step
          ? concat({"with ", cutting.rule.text,
                    ", long messages stop ending with the packets, so the protocol may change"})
          : cutting.choice.doubt(cutting.flaws, used_bytes);
  if (const std::string warning = settle_framing(cutting.rule, used_bytes, doubt); !warning.empty())
    warnings_.push_back(concat({group_name(key), ": ", warning}));
}

void group_store::describe(ingest_report& report) const {
  std::ranges::copy(notes_, std::back_inserter(report.notes));
  for (const std::string& warning : warnings_) add_warning(report, warning);
}

// Moves flows to another group if their server is only known now. Flows that were already cut stay,
// because their messages depend on the framing rule of their group.
void group_store::regroup(const service_census& census) {
  service_map previous_services;
  previous_services.swap(services_);
  for (auto& [key, previous] : previous_services) {
    auto& service = services_[key];
    service.cutting = std::move(previous.cutting);
    service.pool = std::move(previous.pool);
    service.unused.add(previous.unused.records());
  }
  for (auto& flow : flows_) {
    if (flow.merged_into) {
      conversation& heir = flows_[*flow.merged_into];
      heir.packets += flow.packets;
      heir.messages += flow.messages;
      heir.bytes += flow.bytes;
      continue;
    }
    const bool is_cut = flow.tcp && flow.tcp->cutter;
    if (!is_cut && has_ports(flow.key.l4) && !is_inner(flow.key)) {
      flow.key.number = a_is_server(flow, census) ? flow.a.port : flow.b.port;
    }
    auto& service = services_[flow.key];
    service.flow_ids.push_back(flow.id);
    if (flow.tcp) service.held_bytes += flow.tcp->held_bytes.size();
  }
  std::vector<service_map::value_type*> entries;
  for (auto& entry : services_) entries.push_back(&entry);
  for (auto* entry : entries) move_messages(*entry);
}

void group_store::move_messages(service_map::value_type& entry) {
  auto& messages = entry.second.pool.messages();
  for (auto& message : messages) {
    message.flow = flows_[message.flow].merged_into.value_or(message.flow);
    const auto& key = flows_[message.flow].key;
    if (key == entry.first) continue;
    services_[key].pool.add(message, entry.second.pool.bytes_of(message), options_.seed);
  }
  entry.second.pool.remove_if(
      [&](const pooled_message& message) { return flows_[message.flow].key != entry.first; });
}

std::vector<group_parts> group_store::select_groups(tally& rejected) {
  std::vector<group_parts> groups;
  for (auto& [key, service] : services_) {
    if (service.flow_ids.empty()) {
      rejected.add(service.unused.records());
      continue;
    }
    group_parts group{.key = key,
                      .pool = &service.pool,
                      .rule = {},
                      .flows = {},
                      .unused = &service.unused};
    if (service.cutting) group.rule = service.cutting->rule;
    for (const auto id : service.flow_ids) group.flows.push_back(&flows_[id]);
    groups.push_back(std::move(group));
  }
  std::stable_sort(groups.begin(), groups.end(), [](const auto& a, const auto& b) {
    return a.messages_seen() > b.messages_seen();
  });
  for (auto i = std::size_t{options_.groups_limit}; i < groups.size(); ++i) {
    std::uint64_t packets = 0;
    for (const auto* flow : groups[i].flows) packets += flow->packets;
    rejected.add("packets of groups over the limit of " + std::to_string(options_.groups_limit),
                 packets, groups[i].bytes_seen(), group_name(groups[i].key));
    *groups[i].pool = {};
  }
  if (groups.size() > options_.groups_limit) groups.resize(options_.groups_limit);
  return groups;
}

group_list group_store::finish(const service_census& census, tally& rejected) {
  regroup(census);
  notes_.clear();
  warnings_.clear();
  for (auto& [key, service] : services_) {
    if (key.l4 != transport::tcp || !options_.keeps_messages) continue;
    if (is_inner(key) && (service.flow_ids.empty() || !flows_[service.flow_ids[0]].tcp)) continue;
    learn_rule(service, true);
    finish_cutting(service);
    settle_rule(key, service);
  }
  group_list groups;
  for (auto& group : select_groups(rejected)) {
    group.pool->shrink(options_.group_budget_bytes, options_.group_budget_messages);
    groups.push_back(make_group(group, census, options_));
  }
  services_.clear();
  pooled_bytes_ = held_bytes_ = pending_bytes_ = opening_bytes_ = 0;
  return groups;
}

}  // namespace troupe::ingest
