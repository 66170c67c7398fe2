#include <troupe/support/clean_text.hpp>

#include <algorithm>

#include "actors/apps/detection/features/domain_history.hpp"
#include "actors/apps/detection/statistics/flow_tests.hpp"

namespace troupe::detection {

namespace {

// The target of a tunnel is only the resolver. A cut name has lost its domain.
void name_domain(flow_tests& flow) {
  const std::optional<dns_question>& question = flow.record().dns;
  if (flow.best() == nullptr || !question || question->uncaptured_bytes > 0) return;
  flow.best()->summary.append(" below ").append(clean_text(registered_domain(question->name)));
}

}  // namespace

// Content networks have many names too, but short ones that ask for addresses.
bool test_tunnel(flow_tests& flow) {
  const auto label = [](std::string_view detector, std::string_view summary) {
    return statistic_label{threat::tunnel, severity::high, detector, summary};
  };
  // A question to a block list carries an address and no more, so very many are needed to move any data.
  const float lookups = std::min(flow[feature::domain_lookups],
                                 flow.is(feature::source_is_mail_server) ? 20'000.0F : 2000.0F);
  if (lookups > 0 && flow[feature::domain_names] - lookups < 10) return false;
  const auto names = [&](float floor) {
    return flow.unusual(feature::domain_names, floor + lookups, feature::domain_usual_names);
  };
  const bool holds =
      flow.test(label("long_names", "it asks for many different, very long names"),
                {names(40), {feature::domain_name_bytes, 60}}) ||
      flow.test(label("data_records", "it asks for many different records that can carry data"),
                {names(50), {feature::domain_data_ratio, 0.5F}}) ||
      flow.test(label("many_names", "it asks for very many different names"),
                {names(300), {feature::domain_name_bytes, 16}});
  name_domain(flow);
  return holds;
}

// A record without names shows only how large the questions were.
bool test_large_questions(flow_tests& flow) {
  return flow.test({threat::tunnel, severity::high, "large_questions",
                    "it sends many large packets to the port of DNS, whose content these records "
                    "do not show"},
                   {flow.unusual(feature::domain_questions, 40, feature::domain_usual_names)});
}

// A tunnel that talks to its server directly needs no domain, so each of its names seems to have its own.
bool test_scattered_tunnel(flow_tests& flow) {
  return flow.test(
      {threat::tunnel, severity::high, "encoded_names",
       "it asks for many names that look like encoded data and have no common domain"},
      {{feature::client_encoded_domains, std::max(40.0F, flow[feature::client_domains] / 5)}});
}

// A test of the path's capacity sends large pings too, but gets copies of them back.
bool test_echo_tunnel(flow_tests& flow) {
  return flow.test({threat::tunnel, severity::high, "odd_echoes",
                    "the replies to its pings are no copies of them"},
                   {{feature::pair_odd_echoes, 100}}) ||
         flow.test({threat::tunnel, severity::medium, "large_echoes", "its pings carry much data",
                    true, 0.6F},
                   {{feature::pair_echo_bytes, 50'000}});
}

}  // namespace troupe::detection
