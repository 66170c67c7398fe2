#include "actors/apps/detection/network/host_roles.hpp"

#include <algorithm>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/base/feature_math.hpp"

namespace troupe::detection {
namespace {

bool is_role_held(traffic_time shown, traffic_time now) {
  return shown > traffic_time{0} && now - shown <= host_roles::lifetime;
}

bool speaks(const flow_record& record, std::string_view protocol, std::uint16_t port) {
  return record.protocol.empty() ? record.key.target_port == port : record.protocol == protocol;
}

}  // namespace

void host_roles::show(const address& host, host_role role, const address& peer, traffic_time now) {
  const std::uint64_t key = table_key(host);
  role_state& state = hosts_.touch(key, key);
  const auto index = static_cast<std::size_t>(role);
  if (!is_role_held(state.shown[index], now)) {
    auto& peers = state.peers[index];
    const auto tag = static_cast<std::uint16_t>(fold_key(0, peer) % UINT16_MAX + 1);
    if (std::ranges::count(peers, tag) > 0) return;
    if (auto* const free = std::ranges::find(peers, 0); free != peers.end()) {
      *free = tag;
      return;
    }
    peers = {};
  }
  state.shown[index] = std::max({state.shown[index], now, traffic_time{1}});
}

void host_roles::measure(const flow_record& record, feature_row& row, bool keeps_rhythm) {
  const flow_key& key = record.key;
  const bool is_served = row[feature::is_idle] == 0 && row[feature::answered] == 1;
  const bool is_resolved =
      record.kind == record_kind::dns_message && record.dns && record.dns->response_code;
  if ((is_served || is_resolved) && !key.target.is_group()) {
    show(key.target, host_role::server, key.source, record.start);
    if (speaks(record, "dns", dns_port))
      show(key.target, host_role::resolver, key.source, record.start);
    if (speaks(record, "smtp", 25))
      show(key.target, host_role::mail_server, key.source, record.start);
  }
  if (keeps_rhythm && row[feature::is_inner] == 1)
    show(key.source, host_role::monitor, key.target, record.start);
  // The features of a host follow each other in the order of the roles.
  for (const auto& [host, first] : {std::pair(&key.source, feature::source_is_resolver),
                                    std::pair(&key.target, feature::target_is_resolver)}) {
    std::ranges::transform(times_of(*host), &row[first], [&](traffic_time shown) {
      return one_if(is_role_held(shown, record.start));
    });
  }
}

role_times host_roles::times_of(const address& host) {
  const role_state* state = hosts_.find(table_key(host));
  return state == nullptr ? role_times{} : state->shown;
}

std::vector<std::string_view> host_roles::names_of(const address& host, traffic_time now) {
  const role_times shown = times_of(host);
  std::vector<std::string_view> out;
  for (std::size_t index = 0; index < shown.size(); ++index)
    if (is_role_held(shown[index], now)) out.push_back(role_names[index]);
  return out;
}

void host_roles::keep(const address& host, past_facts& facts) {
  const std::uint64_t key = table_key(host);
  role_state* known = hosts_.find(key);
  role_state state = known == nullptr ? role_state{} : *known;
  for (std::size_t index = 0; index < role_names.size(); ++index) {
    const bool has_begun = state.shown[index] > traffic_time{0} || state.peers[index][0] != 0;
    if (!facts.has(role_names[index], has_begun)) continue;
    facts(role_names[index], state.shown[index], std::span(state.peers[index]));
    if (!facts.is_reading()) continue;
    known = &hosts_.touch(key, key);
    known->shown[index] = std::max(known->shown[index], state.shown[index]);
    known->peers[index] = state.peers[index];
  }
}

}  // namespace troupe::detection
