// The part of `traffic_history` that outlasts a restart: all but the windows that are shorter than an hour.

#include <fmt/core.h>

#include "actors/apps/detection/features/traffic_history.hpp"

namespace troupe::detection {

void traffic_history::keep(const address& host, past_facts& facts) {
  const std::uint64_t key = table_key(host);
  roles_.keep(host, facts);
  domains_.keep(host, facts);
  behaviours_.keep(host, facts);
  if (source_state* source =
          facts.has("past_hours", false) ? &sources_.touch(key, key) : sources_.find(key)) {
    source->host = host;
    facts("past_hours", source->past_hours);
    facts("calm_hours", source->calm_hours);
    facts("one_sided", source->is_one_sided);
    source->usual_flows.keep(facts, "source_usual_flows");
    activity& hour = source->hour.counts;
    source->hour.keep(facts, "source_hour", hour.flows, hour.packets, hour.bytes, hour.outcomes,
                      hour.failures, hour.new_peers, hour.scattered_peers);
  }
  if (target_state* target = facts.is_reading() ? &targets_.touch(key, key) : targets_.find(key)) {
    target->host = host;
    target->usual_flows.keep(facts, "target_usual_flows");
    target->usual_packets.keep(facts, "target_usual_packets");
    target->usual_idle_flows.keep(facts, "target_usual_idle_flows");
    target->usual_idle_packets.keep(facts, "target_usual_idle_packets");
    target->usual_probe_packets.keep(facts, "target_usual_probe_packets");
  }
}

// Several paths have a contact or a sweep in common. Each has a copy, and the latest is read last.
void traffic_history::keep(pair_state& pair, past_facts& facts) {
  const flow_key& key = pair.path;
  facts("last_seen", pair.last_served);
  facts("earlier_steady_flows", pair.usual_steady_flows);
  facts("earlier_calm_hours", pair.calm_hours);
  if (facts.has("is_older", pair.is_restored)) facts("is_older", pair.is_restored);
  if (!facts.is_replayed())
    facts("counted_in", pair.as_port.start, pair.as_host.start, pair.as_bulk_host.start,
          pair.as_rhythm.start, pair.steady_flows);
  pair.history.keep(facts);
  behaviours_.keep(key, facts);
  if (contact_state* contact = contacts_.find(table_key(key.source, key.target))) {
    attempts& ports = contact->ports.counts;
    facts("has_asked", contact->has_asked);
    contact->ports.keep(facts, "ports_hour", ports.tried, ports.failed);
    contact->usual_failed.keep(facts, "usual_failed_ports");
  }
  if (sweep_state* sweep = sweeps_.find(fold_key(table_key(key.source), service_of(key)))) {
    attempts& hosts = sweep->hosts.counts;
    sweep->hosts.keep(facts, "hosts_hour", hosts.tried, hosts.failed, hosts.bulk);
    sweep->max_steady_flows.keep(facts, "steady_hour", sweep->max_steady_flows.counts);
    sweep->usual_failed.keep(facts, "usual_failed_hosts");
    sweep->usual_steady_flows.keep(facts, "usual_steady_flows");
  }
}

// A source from the outside that was never served may be forged, and is left out.
std::optional<past_group> traffic_history::group_of(const pair_state& pair) const {
  const bool is_served = pair.last_served > traffic_time{0};
  if (!home_.contains(pair.path.source))
    return is_served ? std::optional(past_group::outside) : std::nullopt;
  return is_served || pair.history.has_succeeded() ? past_group::home : past_group::attempts;
}

// A host has one row, in the first group of those that it appears in.
void traffic_history::note_host(host_groups& hosts, const address& host, past_group group) const {
  if (host.is_group()) return;
  if (!home_.contains(host)) group = past_group::outside;
  past_group& known = hosts.try_emplace(host, group).first->second;
  known = std::min(known, group);
}

void traffic_history::add_paths(std::uint64_t records, network_past& out, host_groups& hosts) {
  std::map<past_group, std::vector<flow_key>> changed;
  pairs_.for_each([&](const pair_state& pair) {
    if (pair.changed_record <= records) return;
    if (const auto group = group_of(pair)) changed[*group].push_back(pair.path);
  });
  for (const auto& [group, paths] : changed) {
    for (const flow_key& key :
         std::span(paths).last(std::min(paths.size(), limit_of(group).max_rows))) {
      note_host(hosts, key.source, group);
      if (group != past_group::attempts) note_host(hosts, key.target, past_group::home);
      past_facts facts;
      keep(*pairs_.find(fold_key(table_key(key.source, key.target), service_of(key))), facts);
      out.rows.push_back({.host = key.source.text(),
                          .peer = key.target.text(),
                          .service = fmt::format("{}/{}", key.transport, key.target_port),
                          .facts = facts.text(),
                          .group = group});
    }
  }
}

network_past traffic_history::past(std::uint64_t records) {
  network_past out{.records = records_};
  if (records == records_) return out;
  host_groups hosts;
  add_paths(records, out, hosts);
  domains_.past(records, [&](const address& client, past_row row) {
    note_host(hosts, client, past_group::names);
    row.group = home_.contains(client) ? past_group::names : past_group::outside;
    out.rows.push_back(std::move(row));
  });
  resolvers_.for_each([&](const resolver_state& resolver) {
    if (resolver.changed_record > records) note_host(hosts, resolver.host, past_group::home);
  });
  for (const auto& [host, group] : hosts) {
    past_facts facts;
    keep(host, facts);
    out.rows.push_back({.host = host.text(), .facts = facts.text(), .group = group});
  }
  return out;
}

bool traffic_history::restore_path(const address& source, const past_row& row, past_facts& facts) {
  const std::optional<address> target = address::parse(row.peer);
  const std::string_view service = row.service;
  const std::size_t slash = service.find('/');
  if (!target || slash == std::string_view::npos) return false;
  flow_record record{.key = {.source = source, .target = *target}};
  if (!read_whole_number(service.substr(0, slash), record.key.transport) ||
      !read_whole_number(service.substr(slash + 1), record.key.target_port))
    return false;
  feature_row unused;
  const flow_context flow = context_of(record, unused);
  if (!flow.contact.is_known) ++flow.target.clients;
  flow.contact.is_known = flow.contact.has_asked = flow.sweep.is_known = true;
  flow.pair.path = record.key;
  flow.pair.is_restored = row.format == 1;
  if (row.format == 1) behaviours_.restore_by_port(record.key);
  const traffic_time last_served = flow.pair.last_served;
  keep(flow.pair, facts);
  flow.pair.last_served = std::max(flow.pair.last_served, last_served);
  now_ = std::max(now_, flow.pair.last_served);
  return facts.is_intact();
}

bool traffic_history::restore(const past_row& row, bool is_replayed) {
  const std::optional<address> host = address::parse(row.host);
  past_facts facts(row.facts, is_replayed);
  if (!host) return false;
  if (row.service.starts_with(past_row::domain_prefix)) return domains_.restore(*host, row, facts);
  if (!row.peer.empty() || !row.service.empty()) return restore_path(*host, row, facts);
  keep(*host, facts);
  return facts.is_intact();
}

}  // namespace troupe::detection
