#include <troupe/cluster.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <fstream>

#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/cluster/membership/node_addresses.hpp"
#include "runtime/cluster/transport/certificates.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

TEST(the_metrics_of_a_cluster, add_up_over_links_and_end_with_their_member) {
  const auto registry = std::make_shared<telemetry::metrics>();
  const auto value = [&](const std::string& name) {
    const auto found = registry->collect(
        [&](const std::string& offered) { return offered == "troupe_cluster_" + name; });
    double sum = found.empty() ? -1 : 0;
    for (const auto& family : found) {
      for (const auto& series : family.metric) sum += series.counter.value + series.gauge.value;
    }
    return sum;
  };
  cluster_metrics metrics(registry);
  cluster_view view{.self = "a", .members = {{.name = "a", .load = 9}, {.name = "b"}}};
  cluster_member& other = view.members[1];
  other.state = member_state::suspect;
  other.load = 3;
  other.backlog_bytes = 4;
  cluster_counters counters;
  for (const std::uint64_t bytes : {10U, 10U, 15U, 2U}) {
    other.sent_bytes = other.received_bytes = bytes;
    ++counters.events[1];
    counters.rejections[2] += 2;
    metrics.update(view, counters);
  }
  for (const auto& [name, expected] :
       std::map<std::string, double>{{"link_sent_bytes_total", 17},
                                     {"link_received_bytes_total", 17},
                                     {"link_backlog_bytes", 4},
                                     {"member_up", 0},
                                     {"member_load", 3},
                                     {"events_total", 4},
                                     {"rejections_total", 8}})
    EXPECT_EQ(value(name), expected) << name;
  other.state = member_state::left;
  metrics.update(view, counters);
  EXPECT_LE(value("member_load"), 0);
}

TEST(the_addresses_of_a_node, a_wrong_one_is_rejected_with_its_key) {
  for (const auto& [section, key] : std::vector<std::pair<cluster_section, std::string>>{
           {{.listen = "alpha.example:1"}, "cluster.listen needs an IP address"},
           {{.listen = "localhost:1", .advertise = "alpha"}, "cluster.advertise: "},
           {{.join = "localhost"}, "cluster.join: "}}) {
    options settings;
    settings.cluster = section;
    EXPECT_PRED2(contains, read_addresses(settings).error().text, key);
  }
  EXPECT_EQ(join(resolve_seeds({.seeds = {{"localhost", 1}, {"::1", 2}}}), " "),
            "127.0.0.1:1 [::1]:2");
  EXPECT_FALSE(contains(identity_of(options(), endpoint{"0.0.0.0", 1}).address, "0.0.0.0"));
}

TEST(the_position_in_a_trace, crosses_a_link) {
  const trace_position sent{.span = 3,
                            .probability = 0,
                            .origin = trace_position::source::foreign,
                            .is_decided = true,
                            .is_sampled = true,
                            .awaits_end = true,
                            .is_random = true};
  wire::Call call;
  EXPECT_EQ(hop_spans::start(nullptr, {1, 2}, call), nullptr);
  EXPECT_FALSE(trace_in(call).position.is_decided);
  EXPECT_EQ(hop_spans::start(nullptr, {1, 2, sent}, call), nullptr);
  const trace_position received = trace_in(call).position;
  EXPECT_TRUE(received.span == 3 && received.probability == 0 && received.origin == sent.origin);
  EXPECT_TRUE(received.is_sampled && received.awaits_end && received.is_random);
  call.mutable_position()->set_probability(1.5);
  EXPECT_EQ(trace_in(call).position.probability, 1);
}

TEST(nodes_with_tls, link_only_with_a_certificate_of_their_authority) {
  const test::temporary_folder folder;
  const key_pair authority = *make_authority();
  const auto settings_of = [&](const std::string& name, const key_pair& issuer, std::string seed) {
    const key_pair own = *issue_certificate(issuer, name, 1h);
    std::ofstream(folder / name) << own.certificate;
    std::ofstream(folder / (name + ".key")) << own.key;
    std::ofstream(folder / (name + ".ca")) << issuer.certificate << authority.certificate;
    options settings;
    settings.node.name = name;
    settings.log.level = "off";
    settings.store.file = folder / "store";
    settings.cluster = {.listen = "127.0.0.1:0", .join = std::move(seed)};
    settings.cluster.certificate_file = folder / name;
    settings.cluster.key_file = folder / (name + ".key");
    settings.cluster.ca_file = folder / (name + ".ca");
    return settings;
  };
  const cluster_node alpha(settings_of("alpha", authority, ""));
  const cluster_node stranger(settings_of("stranger", *make_authority(), alpha.view().address));
  const cluster_node beta(settings_of("beta", authority, alpha.view().address));
  const auto has_rejected = [&](const cluster_view& /*view*/) {
    return !contains(alpha.metrics_text(), R"(rejections_total{kind="tls"} 0)");
  };
  EXPECT_TRUE(alpha.wait_until(
      [](const cluster_view& view) {
        return std::ranges::count(view.members, member_state::up, &cluster_member::state) == 2;
      },
      1min));
  EXPECT_TRUE(alpha.wait_until(has_rejected, 1min));
  EXPECT_EQ(alpha.view().members.back().name, "beta");
  EXPECT_PRED2(contains, alpha.metrics_text(), "\ntroupe_cluster_certificate_expiry_seconds ");
}

}  // namespace
}  // namespace troupe::cluster
