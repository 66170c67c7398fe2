#include "actors/apps/discovery/ingest/log_group.hpp"

#include <algorithm>

#include "actors/apps/discovery/ingest/group_build.hpp"

namespace troupe::ingest {

log_group::log_group(std::string name, const ingest_options& options) : options_(options) {
  group_.name = std::move(name);
}

void log_group::add(const raw_packet& message, tally& rejected) {
  const auto [found, is_new] = flows_.try_emplace(std::hash<std::string_view>{}(message.flow),
                                                  static_cast<std::uint32_t>(group_.flows.size()));
  if (is_new && group_.flows.size() >= options_.flows_limit) {
    flows_.erase(found);
    return rejected.add("over the limit of " + std::to_string(options_.flows_limit) + " flows", 1,
                        message.bytes.size(), line_label(message.number));
  }
  if (is_new)
    group_.flows.emplace_back().server = message.flow_is_address ? message.flow.substr(0, 64) : "";
  ++group_.messages_seen;
  group_.bytes_seen += message.bytes.size();
  add_opening(group_.flows[found->second], message);

  const auto kept = at_most(message.bytes, options_.message_limit_bytes);
  if (kept.size() < message.bytes.size())
    unused_.add("end of a message over the limit of " +
                    std::to_string(options_.message_limit_bytes) + " bytes",
                1, message.bytes.size() - kept.size(), line_label(message.number));
  pool_.add({.order = message.number,
             .serial = group_.messages_seen,
             .source = message.number,
             .time = message.time,
             .flow = found->second,
             .from_a = message.dir == direction::client_to_server},
            kept, options_.seed);
  const auto budget = std::min(options_.group_budget_bytes, options_.total_budget_bytes);
  if (pool_.payload_bytes() > budget + budget / 4 ||
      pool_.messages().size() > options_.group_budget_messages * std::uint64_t{5} / 4)
    pool_.shrink(budget, options_.group_budget_messages);
}

traffic_group_ptr log_group::finish(framing frames) {
  if (group_.messages_seen == 0) return nullptr;
  group_.frames = std::move(frames);
  pool_.shrink(std::min(options_.group_budget_bytes, options_.total_budget_bytes),
               options_.group_budget_messages);
  group_.unused = unused_.take();
  // The first endpoint of every flow is the client.
  const std::vector<bool> a_is_server_by_flow(group_.flows.size(), false);
  fill_messages(group_, pool_, a_is_server_by_flow, options_, "line ");
  return std::make_shared<traffic_group>(std::move(group_));
}

void log_group::add_opening(flow& flow, const raw_packet& message) {
  ++flow.packets;
  if (std::ranges::count(flow.opening, message.dir, &segment::dir) >=
      std::int64_t{opening_limit::segments_per_direction})
    return;
  const auto kept = at_most(message.bytes, opening_limit::segment_bytes);
  if (group_.opening_bytes.size() + kept.size() > options_.opening_budget_bytes)
    return unused_.add("opening of a flow, over the budget for openings", 1, kept.size(),
                       line_label(message.number));
  flow.opening.push_back({.dir = message.dir,
                          .offset = static_cast<std::uint32_t>(group_.opening_bytes.size()),
                          .size = static_cast<std::uint32_t>(kept.size()),
                          .wire_size = message.wire_bytes,
                          .packet = static_cast<std::uint32_t>(flow.packets)});
  group_.opening_bytes.insert(group_.opening_bytes.end(), kept.begin(), kept.end());
}

}  // namespace troupe::ingest
