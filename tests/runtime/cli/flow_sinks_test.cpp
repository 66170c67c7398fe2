// Tests the reasons that are shown for flows without a label.
#include <gtest/gtest.h>

#include <sstream>

#include <troupe/result.hpp>
#include "runtime/apps/discovery/cli/sinks.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

struct flow_case {
  bool has_payload = true;
  result<discovery_result_ptr> outcome;
  std::size_t width = 80;
  transport l4 = transport::tcp;
  std::string group = "TCP/7000";
};

std::shared_ptr<discovery_result> result_with(std::shared_ptr<const classification> named) {
  auto result = std::make_shared<discovery_result>();
  result->found.protocol = std::move(named);
  return result;
}

// Returns the table that is printed for a single flow.
std::string table_of(const flow_case& example) {
  auto input = std::make_shared<traffic_group>();
  input->name = example.group;
  input->l4 = example.l4;
  auto& flow = input->flows.emplace_back();
  flow.client = "192.0.2.1:50000";
  flow.server = "192.0.2.2:7000";
  if (example.has_payload) {
    flow.opening.emplace_back();
    input->messages.emplace_back();
  }
  std::ostringstream out;
  console io{.out = out, .err = out};
  style style;
  style.width = example.width;
  const auto sink = flow_table_sink(*output::open("", {}, io), style);
  ingest_result read;
  read.groups.push_back(input);
  EXPECT_FALSE(sink->begin("x.pcap", read));
  EXPECT_FALSE(sink->add({input, example.outcome}));
  sink->end({});
  return out.str();
}

TEST(flow_table, a_flow_that_classification_did_not_reach_in_time_says_so) {
  auto named = std::make_shared<classification>();
  named->flows.emplace_back();
  named->cut_short = true;
  const auto text = table_of({true, result_with(named)});
  EXPECT_TRUE(contains(text, "not reached in time")) << text;
  EXPECT_FALSE(contains(text, "no payload")) << text;
}

TEST(flow_table, a_flow_without_payload_says_so_even_if_classification_was_cut_short) {
  auto named = std::make_shared<classification>();
  named->flows.emplace_back();
  named->cut_short = true;
  EXPECT_TRUE(contains(table_of({false, result_with(named)}), "no payload"));
  EXPECT_TRUE(contains(table_of({false, discovery_result_ptr{}}), "no payload"));
}

TEST(flow_table, a_group_without_classification_says_why) {
  auto result = result_with(nullptr);
  stage_report report;
  report.stage = stage_id::classifier;
  report.state = stage_report::outcome::late;
  result->stages.push_back(report);
  EXPECT_TRUE(contains(table_of({true, result, 160}), "the classifier stage was late"));
  EXPECT_TRUE(
      contains(table_of({true, error{errc::unavailable, "nobody serves it"}}), "nobody serves it"));
}

TEST(flow_table, a_protocol_directly_above_ip_has_its_common_name) {
  const auto text =
      table_of({.outcome = result_with(nullptr), .l4 = transport::raw_ip, .group = "IP/1"});
  EXPECT_TRUE(contains(text, "ICMP")) << text;
}

}  // namespace
}  // namespace troupe::cli
