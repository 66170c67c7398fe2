#include <algorithm>

#include "actors/apps/detection/features/behaviour_history.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {

// Scheduled jobs log in once a minute at most.
bool test_guessing(flow_tests& flow) {
  return flow.test({threat::brute_force, severity::high, "rejected_logins",
                    "one login after another is rejected"},
                   {flow.unusual(feature::pair_rejected_logins,
                                 flow.is(feature::is_login) ? 10.0F : 20.0F,
                                 feature::pair_usual_rejected_logins)}) ||
         (flow.is(feature::is_login) && flow.is(feature::is_tcp) &&
          flow.test({threat::brute_force, severity::medium, "short_logins",
                     "many short sessions of a login protocol have the same size"},
                    {flow.unusual(feature::pair_sessions, 12, feature::pair_usual_sessions),
                     up_to(feature::pair_period, 45), up_to(feature::pair_size_jitter, 0.15F)}));
}

// An administrator's loop over hosts needs one login on each. The role of a monitor excuses nothing, since any
// host can take it.
bool test_spraying(flow_tests& flow) {
  const auto label = [](std::string_view summary, float max_score) {
    return statistic_label{
        threat::brute_force, severity::medium, "spraying", summary, true, max_score};
  };
  const float hosts = flow[feature::source_login_hosts];
  return flow.test(label("one host after another rejects its login", 1),
                   {{feature::source_rejecting_hosts, std::max(10.0F, hosts / 2)}}) ||
         flow.test(label("it repeats short logins on many new hosts", 1),
                   {{feature::source_retried_hosts, std::max(20.0F, 0.3F * hosts)}}) ||
         flow.test(label("it has one short login on each of many new hosts", 0.6F),
                   {{feature::source_login_hosts, 20}});
}

// No record names the accounts. Up to three in five honest requests of Kerberos get an error before the ticket.
bool test_accounts(flow_tests& flow) {
  const float sessions = flow[feature::pair_directory_logins];
  if (flow[feature::pair_denied_logins] >= 0.8F * sessions &&
      flow.test({threat::brute_force, severity::high, "denied_accounts",
                 "a server of Kerberos, LDAP or SMB denies nearly all of its logins"},
                {{feature::pair_denied_logins, 30}}))
    return true;
  // Applications check the passwords of their users in the same way.
  return flow.record().key.target_port != kerberos_port &&
         flow.test({threat::brute_force, severity::medium, "many_accounts",
                    "it has many short sessions of one size with a server of LDAP or SMB", true,
                    flow.is(feature::source_is_server) ? 0.4F : flow.score_after(24)},
                   {flow.unusual(feature::pair_sessions, 100, feature::pair_usual_sessions),
                    up_to(feature::pair_period, 10), up_to(feature::pair_size_jitter, 0.05F)});
}

}  // namespace troupe::detection
