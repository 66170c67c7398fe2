#include "actors/apps/detection/statistics/statistics.hpp"

#include <cmath>

#include "actors/apps/detection/features/behaviour_history.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"
#include "actors/apps/detection/statistics/host_score.hpp"

namespace troupe::detection {
namespace {

// Each of these features is missing unless the flow adds to it.
void run_behaviour_tests(flow_tests& flow) {
  const auto run = [&](bool (*tests)(flow_tests&), feature amount, feature pace) {
    if (flow[amount] > 0) flow.run(tests, pace);
  };
  run(test_exhaustion, feature::pair_stalled_flows, feature::pair_stalled_flows);
  run(test_sweep, feature::source_open_hosts, feature::source_open_hosts);
  run(test_spraying, feature::source_login_hosts, feature::pair_sessions);
  run(test_accounts, feature::pair_directory_logins, feature::pair_directory_logins);
  run(test_scattered_tunnel, feature::client_encoded_domains, feature::client_encoded_domains);
  run(test_generated_domains, feature::client_missing_domains, feature::client_missing_domains);
  run(test_polling, feature::connection_polls, feature::pair_flows);
  run(test_upload, feature::source_upload_bytes, feature::pair_flows);
  run(test_admin_paths, feature::source_admin_hosts, feature::source_admin_hosts);
  if (flow[feature::pair_echo_bytes] >= 0) flow.run(test_echo_tunnel, feature::pair_flows);
  if (!has_outer_target(flow[feature::is_inner], flow[feature::is_inbound]) ||
      flow[feature::is_idle] != 0 || flow.is(feature::is_continuation) ||
      flow.is(feature::is_housekeeping))
    return;
  if (flow.is(feature::is_udp)) flow.run(test_datagram_beacon, feature::pair_flows);
  if (flow.is(feature::sent_syn)) flow.run(test_direct_mail, feature::pair_flows);
}

void run_tests(flow_tests& flow) {
  run_behaviour_tests(flow);
  if (flow.is(feature::is_idle))
    flow.run(flow.is(feature::is_retry) ? test_outage : test_flood, feature::target_idle_flows);
  if (flow.is(feature::is_sampled)) flow.run(test_sampled_flood, feature::target_flows);
  if (flow.is(feature::failed)) flow.run(test_scan, feature::pair_flows);
  if (flow[feature::is_idle] == 0) flow.run(test_guessing, feature::pair_flows);
  if (flow[feature::domain_questions] > 0)
    flow.run(flow.record().dns ? test_tunnel : test_large_questions, feature::domain_questions);
  // Without a SYN, a record is a piece of a long connection.
  if (!flow.is(feature::sent_syn) || flow.is(feature::is_continuation) ||
      flow.is(feature::is_housekeeping) || flow.is(feature::is_login))
    return;
  if (flow.is(feature::failed)) flow.run(test_retries, feature::pair_flows);
  if (!flow.is(feature::is_idle)) flow.run(test_beacon, feature::pair_flows);
}

}  // namespace

findings evaluate_statistics(const flow_batch& batch) {
  findings found;
  for (std::size_t i = 0; i < batch.size(); ++i) {
    const feature_row& row = batch[i].features;
    if (std::isnan(row[feature::is_idle]) && std::isnan(row[feature::domain_questions]))
      ++found.abstentions;
    flow_tests tests(batch[i], i, &found);
    run_tests(tests);
    if (!batch[i].pair_facts.empty())
      found.suspicions.emplace_back(evidence_of(batch[i].pair_facts)).flow = i;
  }
  return found;
}

threat_set suspected_threats(const measured_flow& flow) {
  flow_tests tests(flow, 0, nullptr);
  run_tests(tests);
  return tests.kinds();
}

}  // namespace troupe::detection
