#include "actors/apps/detection/features/traffic_history.hpp"

#include <cmath>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/flow_features.hpp"
#include "actors/apps/detection/network/partial_records.hpp"

namespace troupe::detection {
namespace {

// A probe has no reason to be large.
bool carries_bulk(const feature_row& row) {
  return row[feature::is_idle] == 1 && row[feature::sent_packet_bytes] >= 500;
}

// Whether the flow tries a service. Stray responses and traceroute go to many ports too.
bool tries_service(const flow_record& record, const feature_row& row) {
  if (record.kind != record_kind::flow || std::isnan(row[feature::failed]) || carries_bulk(row))
    return false;
  if (row[feature::sent_syn] == 1) return row[feature::sent_ack] == 0 || row[feature::failed] == 0;
  return !looks_like_response(record.key) && record.key.target_port < min_ephemeral_port &&
         row[feature::sent_rst] != 1;
}

bool keeps_rhythm(const feature_row& row) {
  return row[feature::pair_steady_ratio] >= min_steady_ratio && row[feature::pair_period] >= 1 &&
         row[feature::sent_syn] == 1 && row[feature::is_idle] != 1 &&
         row[feature::is_housekeeping] != 1;
}

// The part of a long flow that falls into one window.
float fraction_in(traffic_time window, const feature_row& row) {
  return in_seconds(window) / std::max(row[feature::duration], in_seconds(window));
}

bool is_reversed(const flow_record& record, const feature_row& row) {
  return (record.sent.packets == 0 && record.received.packets > 0) ||
         (row[feature::is_inner] != 1 && has_only_amplified_responses(record));
}

}  // namespace

void traffic_history::correct_outcome(const flow_context& flow) {
  feature_row& row = flow.row;
  if (row[feature::answered] == 1) flow.source.is_one_sided = false;
  if (row[feature::established] == 1 && row[feature::received_syn] == 0)
    flow.source.is_one_sided = true;
  if (flow.source.is_one_sided && row[feature::is_udp] == 1)
    row[feature::failed] = row[feature::is_idle] = row[feature::is_reflection] = missing;
  correct_partial_record(flow.record, !flow.contact.is_known, row);
  // Samples cannot show an exchange, but a packet in the midst of a connection is near enough.
  if (row[feature::is_idle] == 0 ? !flow.record.key.target.is_group()
                                 : row[feature::is_sampled] == 1 && row[feature::failed] == 0)
    flow.pair.last_served = std::max({flow.pair.last_served, flow.record.start, traffic_time{1}});
  if (row[feature::is_reflection] != 1) {
    flow.contact.has_asked = true;
    return;
  }
  const contact_state* request =
      contacts_.find(table_key(flow.record.key.target, flow.record.key.source));
  if (request != nullptr && request->has_asked)
    row[feature::is_reflection] = row[feature::is_idle] = 0;
}

void traffic_history::measure_source(const flow_context& flow) {
  feature_row& row = flow.row;
  source_state& source = flow.source;
  const auto add = [&](auto& window) -> const activity& {
    activity& counts = window.counts;
    counts.packets += std::fmax(row[feature::sent_packets], 0.0F) * fraction_in(window.length, row);
    counts.bytes += std::fmax(row[feature::sent_bytes], 0.0F) * fraction_in(window.length, row);
    if (flow.record.kind != record_kind::flow) return counts;
    ++counts.flows;
    counts.outcomes += one_if(row[feature::failed] >= 0);
    counts.failures += one_if(row[feature::failed] == 1);
    counts.new_peers += one_if(!flow.contact.is_known);
    counts.scattered_peers += one_if(!flow.contact.is_known && !flow.sweep.is_known &&
                                     flow.record.key.target_port >= min_unreserved_port);
    return counts;
  };
  if (source.minute.admit(flow.record.start,
                          [&](const activity& past) { source.usual_flows.learn(past.flows); })) {
    const activity& minute = add(source.minute);
    row[feature::source_flows] = minute.flows;
    if (row[feature::sent_packets] >= 0) row[feature::source_packets] = minute.packets;
    if (row[feature::sent_bytes] >= 0) row[feature::source_bytes] = minute.bytes;
    row[feature::source_failed_ratio] = quotient(minute.failures, minute.outcomes);
    row[feature::source_new_peers] = minute.new_peers;
  }
  row[feature::source_usual_flows] = source.usual_flows.value();
  const auto count_hour = [&](const activity&) {
    ++source.past_hours;
    ++source.calm_hours;
  };
  if (!source.hour.admit(flow.record.start, count_hour)) {
    ++late_records_;
    return;
  }
  const activity& hour = add(source.hour);
  row[feature::source_hour_flows] = hour.flows;
  row[feature::source_hour_new_peers] = hour.new_peers;
  row[feature::source_hour_failed_ratio] = quotient(hour.failures, hour.outcomes);
  row[feature::source_scattered_peers] = hour.scattered_peers;
}

void traffic_history::measure_attempts(const flow_context& flow) {
  feature_row& row = flow.row;
  const auto add = [&](auto& window, window_mark& mark, feature tried, feature failed) {
    if (mark.is_new_in(window.start)) {
      ++window.counts.tried;
      // A service that has worked before is down, and not being looked for.
      window.counts.failed +=
          one_if(!flow.pair.history.has_succeeded() && flow.pair.last_served == traffic_time{0});
    }
    row[tried] = window.counts.tried;
    row[failed] = window.counts.failed;
  };
  contact_state& contact = flow.contact;
  if (!contact.ports.has_begun()) contact.usual_failed.begin_after(flow.source.past_hours);
  if (contact.ports.admit(flow.record.start,
                          [&](const attempts& past) { contact.usual_failed.learn(past.failed); }))
    add(contact.ports, flow.pair.as_port, feature::source_ports, feature::source_failed_ports);
  row[feature::source_usual_failed_ports] = contact.usual_failed.value();
  sweep_state& sweep = flow.sweep;
  if (!sweep.hosts.has_begun()) sweep.usual_failed.begin_after(flow.source.past_hours);
  if (sweep.hosts.admit(flow.record.start,
                        [&](const attempts& past) { sweep.usual_failed.learn(past.failed); }))
    add(sweep.hosts, flow.pair.as_host, feature::source_hosts, feature::source_failed_hosts);
  row[feature::source_usual_failed_hosts] = sweep.usual_failed.value();
  if (row[feature::is_idle] == 0 && row[feature::sent_bytes] + row[feature::received_bytes] >= 1e5F)
    sweep.hosts.counts.bulk += one_if(flow.pair.as_bulk_host.is_new_in(sweep.hosts.start));
  row[feature::source_bulk_hosts] = sweep.hosts.counts.bulk;
}

void traffic_history::measure_target(const flow_context& flow) {
  feature_row& row = flow.row;
  target_state& target = flow.target;
  row[feature::target_clients] = target.clients += one_if(!flow.contact.is_known);
  const auto learn = [&](const load& past) {
    target.usual_flows.learn(past.flows);
    target.usual_packets.learn(past.packets);
    target.usual_probe_packets.learn(past.probe_packets);
    target.usual_idle_flows.learn(past.idle_flows);
    target.usual_idle_packets.learn(past.idle_packets);
  };
  if (!target.window.admit(flow.record.start, learn)) return;
  load& counts = target.window.counts;
  const float fraction = fraction_in(target.window.length, row);
  const float packets = std::fmax(row[feature::sent_packets], 0.0F) * fraction;
  row[feature::target_flows] = ++counts.flows;
  row[feature::target_sources] = counts.sources +=
      one_if(flow.contact.as_source.is_new_in(target.window.start));
  if (row[feature::sent_packets] >= 0) row[feature::target_packets] = counts.packets += packets;
  if (row[feature::sent_bytes] >= 0)
    row[feature::target_bytes] = counts.bytes += row[feature::sent_bytes] * fraction;
  row[feature::target_packet_bytes] = quotient(row[feature::target_bytes], counts.packets);
  row[feature::target_usual_flows] = target.usual_flows.value();
  row[feature::target_usual_packets] = target.usual_packets.value();
  if (row[feature::is_sampled] == 1) measure_samples(flow, packets);
  if (std::isnan(row[feature::is_idle])) return;
  const float earlier_idle_packets = counts.idle_packets;
  if (row[feature::is_idle] == 1) {
    // A scan tries each port a few times at most.
    const bool is_repeat =
        flow.pair.history.flows() > 10 || carries_bulk(row) || row[feature::is_reflection] == 1;
    const bool is_new_source = flow.contact.as_idle_source.is_new_in(target.window.start);
    ++counts.idle_flows;
    counts.idle_sources += one_if(is_new_source);
    counts.idle_repeats += one_if(is_repeat);
    counts.reflections += one_if(row[feature::is_reflection] == 1);
    if (is_repeat || is_new_source || packets > 10) counts.idle_packets += packets;
  }
  row[feature::target_idle_flows] = counts.idle_flows;
  row[feature::target_idle_sources] = counts.idle_sources;
  row[feature::target_idle_repeats] = counts.idle_repeats;
  row[feature::target_idle_packets] = counts.idle_packets;
  row[feature::target_idle_ratio] = counts.idle_flows / counts.flows;
  row[feature::target_reflection_ratio] = counts.reflections / counts.flows;
  row[feature::target_usual_idle_flows] = target.usual_idle_flows.value();
  row[feature::target_usual_idle_packets] = target.usual_idle_packets.value();
  measure_retries(flow, counts.idle_packets - earlier_idle_packets);
}

// A client that has been served gains only a few attempts by that. With more, it floods like any other.
void traffic_history::measure_retries(const flow_context& flow, float packets) {
  constexpr float max_retries = 30;  // in a window; a browser opens six connections at a time
  constexpr float max_retry_packets = 10;
  feature_row& row = flow.row;
  load& counts = flow.target.window.counts;
  row[feature::is_retry] = 0;
  if (row[feature::failed] == 1 && flow.pair.last_served > traffic_time{0} &&
      !(row[feature::sent_packets] > max_retry_packets) && !carries_bulk(row)) {
    if (flow.contact.as_retry_source.is_new_in(flow.target.window.start)) {
      flow.contact.retries = 0;
      ++counts.retry_sources;
    }
    row[feature::is_retry] = one_if(++flow.contact.retries <= max_retries);
    counts.retry_flows += row[feature::is_retry];
    counts.retry_packets += row[feature::is_retry] * packets;
  }
  row[feature::target_retry_flows] = counts.retry_flows;
  row[feature::target_retry_sources] = counts.retry_sources;
  row[feature::target_retry_packets] = counts.retry_packets;
}

void traffic_history::measure_samples(const flow_context& flow, float packets) {
  feature_row& row = flow.row;
  load& counts = flow.target.window.counts;
  const float rate = std::isnan(flow.record.sampling) ? 1 : flow.record.sampling;
  // A scan goes from one port to the next.
  const bool is_scan = row[feature::source_failed_ports] >= 15 && row[feature::pair_flows] <= 10;
  const float probes = is_scan ? 0 : row[feature::is_probe_sample] * packets;
  row[feature::target_probe_samples] = counts.probe_samples += probes / rate;
  row[feature::target_probe_packets] = counts.probe_packets += probes;
  row[feature::target_usual_probe_packets] = flow.target.usual_probe_packets.value();
}

void traffic_history::measure_rhythms(const flow_context& flow) {
  usual_count& usual = flow.sweep.usual_steady_flows;
  auto& hour = flow.sweep.max_steady_flows;
  pair_state& pair = flow.pair;
  if (!hour.has_begun()) usual.begin_after(flow.source.past_hours);
  const bool is_in_time = hour.admit(flow.record.start, [&](float past) { usual.learn(past); });
  if (std::isnan(pair.calm_hours)) {
    pair.usual_steady_flows = usual.value();
    pair.calm_hours = flow.source.calm_hours;
  }
  flow.row[feature::source_usual_steady_flows] = pair.usual_steady_flows;
  flow.row[feature::source_calm_hours] = pair.calm_hours;
  if (!is_in_time || !keeps_rhythm(flow.row)) return;
  flow.source.calm_hours = 0;
  if (flow.target.clients > max_rare_clients) return;
  if (pair.as_rhythm.is_new_in(hour.start)) pair.steady_flows = 0;
  hour.counts = std::max(hour.counts, ++pair.steady_flows);
}

void traffic_history::mark_suspect(const flow_context& flow, threat_set kinds) {
  if (kinds.has(threat::flood) || kinds.has(threat::outage)) flow.target.window.is_suspect = true;
  if (kinds.has(threat::scan)) flow.contact.ports.is_suspect = flow.sweep.hosts.is_suspect = true;
  if (kinds.has(threat::brute_force)) flow.pair.history.mark_suspect();
  if (kinds.has(threat::beacon)) flow.sweep.max_steady_flows.is_suspect = true;
}

traffic_history::flow_context traffic_history::context_of(const flow_record& record,
                                                          feature_row& row) {
  const flow_key& key = record.key;
  const std::uint64_t service = service_of(key);
  const std::uint64_t source = table_key(key.source);
  const std::uint64_t target = table_key(key.target);
  const std::uint64_t contact = table_key(key.source, key.target);
  source_state& sender = sources_.touch(source, source);
  target_state& receiver = targets_.touch(target, target);
  sender.host = key.source;
  receiver.host = key.target;
  return {.record = record,
          .row = row,
          .source = sender,
          .target = receiver,
          .contact = contacts_.touch(contact, source, target),
          .sweep = sweeps_.touch(fold_key(source, service), source),
          .pair = pairs_.touch(fold_key(contact, service), source, target)};
}

void traffic_history::measure(measured_flow& measured) {
  flow_record& record = measured.record;
  feature_row& row = measured.features;
  record.start = std::clamp(record.start, traffic_time{0}, max_traffic_time);
  record.end = std::clamp(record.end, record.start, max_traffic_time);
  home_.measure(record.key, row);
  if (record.kind == record_kind::alert || record.kind == record_kind::names) {
    measure_flow(record, row);
    roles_.measure(record, row, false);
    const target_state* target = targets_.find(table_key(record.key.target));
    measured.pair_facts =
        contents_.measure(record, row, target == nullptr || target->clients <= max_rare_clients);
    return;
  }
  now_ = record.start;
  ++records_;
  if (is_reversed(record, row)) {
    record.key = opposite_of(record.key);
    std::swap(record.sent, record.received);
    home_.measure(record.key, row);
  }
  // The largest tables are in no cache, so their slots come while the flow itself is measured.
  const std::uint64_t contact = table_key(record.key.source, record.key.target);
  contacts_.prefetch(contact);
  pairs_.prefetch(fold_key(contact, service_of(record.key)));
  measure_flow(record, row);
  if (record.dns || record.kind == record_kind::dns_message) roles_.measure(record, row, false);
  if (record.dns) contents_.learn(record);
  domains_.measure(record, row, records_);
  if (row[feature::domain_questions] > 0 && suspects_(measured).has(threat::tunnel))
    domains_.mark_suspect();
  if (record.kind == record_kind::dns_message) {
    const std::uint64_t target = table_key(record.key.target);
    if (record.dns && record.dns->response_code)
      resolvers_.touch(target, target) = {record.key.target, records_};
    return;
  }
  const flow_context flow = context_of(record, row);
  flow.pair.path = record.key;
  flow.pair.changed_record = records_;
  correct_outcome(flow);
  measure_source(flow);
  flow.pair.history.measure(record, row, flow.source.past_hours);
  if (tries_service(record, row)) measure_attempts(flow);
  measure_target(flow);
  measure_rhythms(flow);
  roles_.measure(record, row, keeps_rhythm(row));
  behaviours_.measure(record, row, flow.source.past_hours, flow.pair.is_restored);
  measured.pair_facts = contents_.measure(record, row, flow.target.clients <= max_rare_clients);
  mark_suspect(flow, suspects_(measured));
  flow.contact.is_known = flow.sweep.is_known = true;
}

std::vector<measurement> traffic_history::describe(const address& host) {
  std::vector<measurement> out{{"contacts", contacts_.count(host)},
                               {"pairs", pairs_.count(host)},
                               {"domains", domains_.domains_of(host)}};
  if (const source_state* source = sources_.find(table_key(host))) {
    out.push_back({"active_hours", source->past_hours + 1});
    out.push_back({"source_hour_flows", source->hour.counts.flows});
    out.push_back({"source_usual_flows", source->usual_flows.value()});
  }
  if (const target_state* target = targets_.find(table_key(host))) {
    out.push_back({"target_clients", target->clients});
    out.push_back({"target_usual_flows", target->usual_flows.value()});
  }
  for (const std::string_view role : roles_of(host)) out.push_back({std::string(role), 1});
  std::erase_if(out, [](const measurement& each) { return !(each.value > 0); });
  return out;
}

std::vector<address> traffic_history::known_hosts() const {
  std::vector<address> out = domains_.known_hosts();
  const auto add = [&](const auto& state) { out.push_back(state.host); };
  sources_.for_each(add);
  targets_.for_each(add);
  resolvers_.for_each(add);
  return out;
}

void traffic_history::forget(const host_filter& hosts) {
  roles_.forget(hosts);
  sources_.forget(hosts);
  targets_.forget(hosts);
  contacts_.forget(hosts);
  sweeps_.forget(hosts);
  pairs_.forget(hosts);
  resolvers_.forget(hosts);
  domains_.forget(hosts);
  behaviours_.forget(hosts);
  contents_.forget(hosts);
}

std::uint64_t traffic_history::evicted() const {
  return roles_.evicted() + sources_.evicted() + targets_.evicted() + contacts_.evicted() +
         sweeps_.evicted() + pairs_.evicted() + domains_.evicted() + behaviours_.evicted() +
         contents_.evicted();
}

}  // namespace troupe::detection
