#include <algorithm>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/pair_history.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {
namespace {

// An implant may ask for orders at random times. So do the clients of many honest services.
bool test_like_sessions(flow_tests& flow) {
  return flow.is(feature::is_web) &&
         flow.test({threat::beacon, severity::low, "like_sessions",
                    "it makes many short web requests of one size to a rare target, at uneven gaps",
                    true, 0.5F},
                   {flow.unusual(feature::pair_sessions, 200, feature::pair_usual_sessions),
                    up_to(feature::pair_size_jitter, 0.02F),
                    up_to(feature::target_clients, max_rare_clients)});
}

}  // namespace

// Updaters and devices poll too, but in common protocols and by an exact timer of several minutes.
bool test_beacon(flow_tests& flow) {
  // The role of a monitor explains only its polls within the home network.
  if (flow.is(feature::source_is_monitor) && flow.is(feature::is_inner)) return false;
  if (!(flow[feature::pair_steady_ratio] >= min_steady_ratio)) return test_like_sessions(flow);
  const auto flows = [&](float floor) {
    return flow.unusual(feature::pair_flows, floor, feature::source_usual_steady_flows);
  };
  const feature_bound period{feature::pair_period, 1};
  const feature_bound rare = up_to(feature::target_clients, max_rare_clients);
  const feature_bound same_size = up_to(feature::pair_size_jitter, 0.01F);
  const bool is_rare = flow[rare.id] <= rare.limit;
  const bool is_uncommon = (!flow.is(feature::is_web) && flow.record().protocol.empty()) ||
                           flow.record().protocol == "irc";
  const auto rhythm = [&] {
    return flow.test(
        {threat::beacon, severity::medium, "rhythm",
         "it contacts a rare target at steady intervals with steady sizes", is_uncommon},
        {flows(20), period, up_to(feature::pair_jitter, 0.35F),
         up_to(feature::pair_size_jitter, 0.1F), rare});
  };
  // What passes as polling on other hosts is news on one that has never polled.
  const auto new_rhythm = [&] {
    return flow.test(
        {threat::beacon, severity::low, "new_rhythm",
         "it kept no rhythm for hours, and now repeats one request to a new, rare target"},
        {flows(20),
         {feature::source_calm_hours, 12},
         period,
         up_to(feature::pair_period, 3600),
         same_size,
         rare});
  };
  if (!is_uncommon && new_rhythm()) return true;
  if (!flow.is(feature::is_web)) return rhythm();
  return flow.test({threat::beacon, severity::low, "blurred_rhythm",
                    "it repeats one request at intervals that vary around a period"},
                   {flows(is_rare ? 20.0F : 100.0F),
                    period,
                    {feature::pair_jitter, 0.08F},
                    up_to(feature::pair_jitter, 0.35F),
                    same_size}) ||
         flow.test({threat::beacon, severity::low, "lasting_rhythm",
                    "it has repeated one request to a rare target for hours"},
                   {flows(100),
                    {feature::pair_age, 7200},
                    period,
                    up_to(feature::pair_period, 150),
                    same_size,
                    rare}) ||
         (flow[feature::pair_period] <= 150 && rhythm()) ||
         flow.test(
             {threat::beacon, severity::low, "slow_rhythm",
              "it repeats one request to a rare target by a timer, as updaters do too", true, 0.7F},
             {flows(12), period, same_size, rare});
}

// Games, calls and tunnels keep their way through NAT open in the same manner.
bool test_datagram_beacon(flow_tests& flow) {
  return flow[feature::pair_steady_ratio] >= min_steady_ratio && !flow.is(feature::is_one_way) &&
         flow.test(
             {threat::beacon, severity::low, "datagram_rhythm",
              "it sends datagrams of one size to a rare target at steady intervals", true, 0.5F},
             {{feature::pair_flows, 12},
              {feature::pair_period, 1},
              up_to(feature::target_clients, max_rare_clients)});
}

// Chat and push services poll too, but in protocols that have a name.
bool test_polling(flow_tests& flow) {
  if (flow.is(feature::is_housekeeping) || flow.is(feature::is_login)) return false;
  const bool is_unknown = !flow.is(feature::is_web) && flow.record().protocol.empty();
  statistic_label label{
      threat::beacon, severity::low,
      "inner_rhythm", "it repeats one request inside a long connection to a rare target",
      true,           is_unknown ? 1 : 0.7F};
  const feature_bound polls{feature::connection_polls, 30};
  const feature_bound age{feature::connection_seconds, 600};
  if (flow.test(label, {polls, age, {feature::connection_steady_ratio, 0.8F}})) return true;
  if (flow[feature::connection_steady_ratio] >= 0) return false;
  label.summary = "it sends many small requests inside a long, quiet connection to a rare target";
  label.max_score = 0.4F;
  return flow.test(label, {polls, age});
}

}  // namespace troupe::detection
