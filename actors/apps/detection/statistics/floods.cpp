#include <algorithm>
#include <cmath>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {
namespace {

// Video goes one way too: in large packets, between high ports, and up to 2,000 times a second.
bool may_be_stream(const flow_tests& flow) {
  const bool is_too_fast = flow[feature::packet_rate] > 5000 && flow[feature::sent_packets] > 100;
  const bool is_to_service =
      flow.is(feature::is_udp) && flow.record().key.target_port < min_unreserved_port;
  return !flow.is(feature::is_tcp) && !flow.is(feature::is_icmp) && !is_too_fast &&
         !is_to_service && flow[feature::sent_packet_bytes] >= 100;
}

}  // namespace

// Only flows without an exchange count, so that a busy server neither raises nor hides a flood.
bool test_flood(flow_tests& flow) {
  const auto label = [](std::string_view detector, std::string_view summary) {
    return statistic_label{threat::flood, severity::high, detector, summary};
  };
  // The retries of known clients come on top of each limit.
  const auto beyond = [&](feature_bound bound, feature retries) {
    bound.limit += flow[retries];
    return bound;
  };
  const auto packets = [&](float floor) {
    return beyond(
        flow.unusual(feature::target_idle_packets, floor, feature::target_usual_idle_packets),
        feature::target_retry_packets);
  };
  // Any busy server has a few per cent of idle flows, which matters until it has a past.
  const bool has_past = flow[feature::target_usual_idle_flows] >= 0;
  const float min_flows = std::max(200.0F, has_past ? 0 : flow[feature::target_flows] / 10);
  const feature_bound flows =
      beyond(flow.unusual(feature::target_idle_flows, min_flows, feature::target_usual_idle_flows),
             feature::target_retry_flows);
  return flow.test(
             label("reflection", "many servers send responses that the target did not ask for"),
             {packets(500),
              {feature::target_idle_sources, 20},
              {feature::target_reflection_ratio, 0.5F}}) ||
         flow.test(label("amplification", "many sources send large packets that get no response"),
                   {packets(500),
                    {feature::target_idle_sources, 20},
                    {feature::target_idle_ratio, 0.8F},
                    {feature::target_packet_bytes, 500},
                    {feature::sent_packet_bytes, 500}}) ||
         flow.test(
             label("many_sources", "many sources begin flows that lead to no exchange"),
             {flows, beyond({feature::target_idle_sources, 100}, feature::target_retry_sources)}) ||
         flow.test(
             label("many_attempts", "the same attempts are repeated and lead to no exchange"),
             {flows, beyond({feature::target_idle_repeats, 500}, feature::target_retry_flows)}) ||
         flow.test(label("many_packets", "the target gets many packets that lead to no exchange"),
                   {packets(std::max(may_be_stream(flow) ? 20'000.0F : 2000.0F, 10 * min_flows))});
}

// Web servers often have 150 to 256 workers. A proxy whose server hangs was served before, and senders of logs
// expect no response.
bool test_exhaustion(flow_tests& flow) {
  return flow.test(
      {threat::flood, severity::high, "held_connections",
       "one source holds many connections open without finishing a request", true,
       flow.is(feature::is_web) || flow.is(feature::is_login) ? 1 : 0.5F},
      {{feature::pair_stalled_flows, std::max(100.0F, flow[feature::pair_flows] / 2)}});
}

// A busy server has failures too, but they are not most of what it gets.
bool test_outage(flow_tests& flow) {
  return flow[feature::target_retry_sources] >= 10 && flow[feature::target_idle_ratio] >= 0.8F &&
         flow.test({threat::outage, severity::low, "known_clients_retry",
                    "clients that the target has served try it again in vain"},
                   {{feature::target_retry_sources, 10}, {feature::target_idle_ratio, 0.8F}});
}

// A connection has one SYN among five packets or more. So many samples are no chance, whatever their rate.
bool test_sampled_flood(flow_tests& flow) {
  const float packets = flow[feature::target_packets];
  const float fraction = flow[feature::target_usual_probe_packets] >= 0 ? 0.3F : 0.6F;
  const feature_bound probes = flow.unusual(
      feature::target_probe_packets,
      std::max(std::isnan(flow.record().sampling) ? 200.0F : 2000.0F, fraction * packets),
      feature::target_usual_probe_packets);
  if (flow.is(feature::is_probe_sample) &&
      flow.test({threat::flood, severity::high, "sampled_probes",
                 "many of the sampled packets to the target are no part of an exchange"},
                {probes, {feature::target_probe_samples, 50}}))
    return true;
  // Packets that pass for those of sessions can only be told by their number, as can a sudden crowd.
  const float usual = flow[feature::target_usual_packets];
  return usual >= 0 &&
         flow.test({threat::flood, severity::medium, "sampled_surge",
                    "many sources send the target far more packets than it usually gets"},
                   {{feature::target_packets, std::max(500'000.0F, 20 * usual), false, usual},
                    {feature::target_sources, 200}});
}

}  // namespace troupe::detection
