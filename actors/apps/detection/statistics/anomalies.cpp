#include <algorithm>

#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {

// A day shows a host's backup. Without it, the limit is low, since the evidence is only weak.
bool test_upload(flow_tests& flow) {
  const float max_score = flow.score_after(24);
  const auto test = [&](float floor, float score) {
    return flow.test(
        {threat::anomaly, severity::low, "unusual_upload",
         "it uploads far more to rare outer targets than it did before", true, score},
        {flow.unusual(feature::source_upload_bytes, floor, feature::source_peak_upload_bytes)});
  };
  return test(250e6F, max_score) || test(5e6F, 0.4F);
}

// An administrator reaches new hosts every day, which raises the limit.
bool test_admin_paths(flow_tests& flow) {
  const auto test = [&](float floor, float score) {
    return flow.test(
        {threat::anomaly, severity::medium, "new_admin_paths",
         "it opens new paths of administration to inner hosts that have few clients", true, score},
        {flow.unusual(feature::source_admin_hosts, floor, feature::source_peak_admin_hosts)});
  };
  return test(5, flow.score_after(24)) || test(1, 0.3F);
}

}  // namespace troupe::detection
