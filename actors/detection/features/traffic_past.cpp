// The part of `traffic_history` that outlasts a restart.

#include <set>

#include "actors/detection/features/traffic_history.hpp"

namespace troupe::detection {

known_host traffic_history::past_of(const address& host) {
  known_host out{.host = host, .roles = roles_.times_of(host)};
  if (const source_state* source = sources_.find(table_key(host))) {
    out.past_hours = source->past_hours;
    out.calm_hours = source->calm_hours;
    out.source_usual_flows = source->usual_flows.value();
  }
  if (const target_state* target = targets_.find(table_key(host))) {
    out.target_usual_flows = target->usual_flows.value();
    out.target_usual_packets = target->usual_packets.value();
    out.target_usual_idle_flows = target->usual_idle_flows.value();
    out.target_usual_idle_packets = target->usual_idle_packets.value();
    out.target_usual_probe_packets = target->usual_probe_packets.value();
  }
  behaviours_.add_past(out);
  return out;
}

// The visitors of a public server are left out. They would displace the home network.
network_past traffic_history::past(std::uint64_t records) {
  network_past out{.records = records_};
  std::set<address> hosts;
  pairs_.for_each([&](const pair_state& pair) {
    if (pair.served_record <= records) return;
    if (home_.contains(pair.path.target)) hosts.insert(pair.path.target);
    if (!home_.contains(pair.path.source)) return;
    hosts.insert(pair.path.source);
    out.paths.push_back({.key = pair.path,
                         .last_seen = pair.last_served,
                         .earlier_steady_flows = pair.usual_steady_flows,
                         .earlier_calm_hours = pair.calm_hours});
    pair.history.add_past(out.paths.back());
  });
  for (known_path& path : out.paths) {
    const flow_key& key = path.key;
    if (const contact_state* contact = contacts_.find(table_key(key.source, key.target)))
      path.usual_failed_ports = contact->usual_failed.value();
    if (const sweep_state* sweep = sweeps_.find(fold_key(table_key(key.source), service_of(key)))) {
      path.usual_failed_hosts = sweep->usual_failed.value();
      path.usual_steady_flows = sweep->usual_steady_flows.value();
    }
  }
  for (const address& host : hosts) out.hosts.push_back(past_of(host));
  return out;
}

void traffic_history::restore(const network_past& past) {
  for (const known_path& path : past.paths) {
    const flow_record record{.key = path.key};
    feature_row unused;
    const flow_context flow = context_of(record, unused);
    if (!flow.contact.is_known) ++flow.target.clients;
    flow.contact.is_known = flow.contact.has_asked = flow.sweep.is_known = true;
    flow.contact.usual_failed.restore(path.usual_failed_ports);
    flow.sweep.usual_failed.restore(path.usual_failed_hosts);
    flow.sweep.usual_steady_flows.restore(path.usual_steady_flows);
    flow.pair.history.restore(path);
    behaviours_.restore(path);
    flow.pair.is_restored = true;
    flow.pair.path = path.key;
    flow.pair.last_served = std::max(flow.pair.last_served, path.last_seen);
    flow.pair.usual_steady_flows = path.earlier_steady_flows;
    flow.pair.calm_hours = path.earlier_calm_hours;
    now_ = std::max(now_, path.last_seen);
  }
  for (const known_host& known : past.hosts) {
    const std::uint64_t key = table_key(known.host);
    roles_.restore(known.host, known.roles);
    behaviours_.restore(known);
    source_state& source = sources_.touch(key, key);
    source.past_hours = known.past_hours;
    source.calm_hours = known.calm_hours;
    source.usual_flows.restore(known.source_usual_flows);
    target_state& target = targets_.touch(key, key);
    target.usual_flows.restore(known.target_usual_flows);
    target.usual_packets.restore(known.target_usual_packets);
    target.usual_idle_flows.restore(known.target_usual_idle_flows);
    target.usual_idle_packets.restore(known.target_usual_idle_packets);
    target.usual_probe_packets.restore(known.target_usual_probe_packets);
  }
}

}  // namespace troupe::detection
