#include <algorithm>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {

bool test_scan(flow_tests& flow) {
  const auto level = [&](feature count) {
    return flow[count] >= 500 ? severity::high : severity::medium;
  };
  if (flow.test({threat::scan, level(feature::source_failed_ports), "port_scan",
                 "most of the ports that it tries on one host are closed"},
                {flow.unusual(feature::source_failed_ports,
                              std::max(15.0F, 0.6F * flow[feature::source_ports]),
                              feature::source_usual_failed_ports)}))
    return true;
  // Browsers and resolvers try many hosts, and the peers of file sharing are often gone.
  const bool is_common = flow.is(feature::is_web) || flow.is(feature::is_udp);
  if (is_common && flow[feature::sent_packets] == 0) return false;
  float floor = is_common ? std::max(60.0F, 0.8F * flow[feature::source_hosts])
                          : std::max(25.0F, 0.6F * flow[feature::source_hosts]);
  if (flow.record().key.target_port >= min_unreserved_port)
    floor = std::max(floor, 4 * flow[feature::source_scattered_peers]);
  // Programs that share files seek their peers slowly, and fetch much from the few that are there.
  const bool seeks_peers = flow.record().key.target_port >= min_unreserved_port &&
                           !flow.is(feature::is_login) && flow[feature::source_bulk_hosts] >= 2 &&
                           flow[feature::source_new_peers] <= 10 &&
                           flow[feature::source_failed_hosts] < 100;
  return flow.test(
      {threat::scan, seeks_peers ? severity::low : level(feature::source_failed_hosts), "host_scan",
       "most of the hosts that it tries on one port do not accept"},
      {flow.unusual(feature::source_failed_hosts, floor, feature::source_usual_failed_hosts)});
}

// Health checks also connect and say nothing, but they know where their hosts are.
bool test_sweep(flow_tests& flow) {
  const float accepting = flow[feature::source_hosts] - flow[feature::source_failed_hosts];
  const feature_bound open{feature::source_open_hosts, std::max(25.0F, 0.8F * accepting)};
  const feature_bound absent{feature::source_failed_hosts,
                             std::max(10.0F, 0.2F * flow[feature::source_hosts])};
  statistic_label label{threat::scan, severity::medium, "open_sweep",
                        "it tries many new hosts on one port, and uses none of those that accept"};
  if (flow.test(label, {open, absent})) return true;
  label.max_score = flow.is(feature::source_is_monitor) ? 0.6F : flow.score_after(24);
  return flow.test(label, {open});
}

}  // namespace troupe::detection
