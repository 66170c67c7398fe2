#include "runtime/sla_report/sla_report.hpp"

#include <gtest/gtest.h>

#include <troupe/options.hpp>
#include "actors/sla/objective_monitor.hpp"

namespace troupe::sla_report {
namespace {

using namespace std::chrono_literals;

/// Returns the status of an objective that was met, then violated, and is met again.
objective_status eventful() {
  objective memory;
  memory.name = "memory";
  memory.metric = metric_selector{"m", {{"a", "<b>"}}};
  memory.threshold = 5;
  memory.window = 10min;
  memory.target = 0.9;
  memory.page_factor = 9;
  memory.ticket_factor = 5;
  sla::objective_monitor monitor(memory);
  time_point now{24h};
  const auto run = [&](duration lasts, double value) {
    for (const auto end = now + lasts; now < end; now += 1s) {
      monitor.add_sample(metric_sample{.value = value, .of = 0, .bounds = {}, .cumulative = {}},
                         now);
    }
  };
  run(10min, 1);
  run(2min, 9);
  run(15min, 1);
  return monitor.status();
}

sla_document example() { return {"here & there", 1'700'000'000, {eventful(), {}}}; }

sla_document read_back(const sla_document& document) {
  auto read = read_sla_json(to_json(document), "test");
  EXPECT_TRUE(read) << read.error().text;
  return *read;
}

TEST(sla_json, reads_back_what_it_wrote) {
  auto document = example();
  // The last status has no metric, which no configuration allows.
  document.objectives.pop_back();
  const auto again = read_back(document);
  EXPECT_EQ(to_json(again), to_json(document));
  ASSERT_EQ(again.objectives.size(), 1U);
  EXPECT_EQ(again.objectives[0].definition, document.objectives[0].definition);
  EXPECT_EQ(again.objectives[0].violations.size(), 1U);
}

TEST(sla_json, every_built_in_objective_is_read_back_unchanged) {
  sla_document document{"n", 0, {}};
  for (const auto& one : built_in_objectives()) {
    document.objectives.push_back(sla::objective_monitor(one).status());
  }
  const auto again = read_back(document);
  ASSERT_EQ(again.objectives.size(), built_in_objectives().size());
  for (std::size_t i = 0; i < again.objectives.size(); ++i) {
    EXPECT_EQ(again.objectives[i].definition, built_in_objectives()[i]);
  }
}

TEST(sla_json, an_invalid_report_is_rejected_and_named) {
  for (const auto* text : {"", "{", "[]", "{\"node\":\"n\"}", "{\"error\":{}}",
                           "{\"node\":\"n\",\"taken_at\":0,\"objectives\":[{}]}",
                           "{\"node\":1,\"taken_at\":0,\"objectives\":[]}"}) {
    const auto read = read_sla_json(text, "a.json");
    ASSERT_FALSE(read) << text;
    EXPECT_TRUE(read.error().text.starts_with("a.json: is no report of objectives"));
  }
}

TEST(sla_json, rejects_a_text_that_is_too_deep_before_it_is_parsed) {
  const auto read = read_sla_json(std::string(201, '['), "a.json");
  ASSERT_FALSE(read);
  EXPECT_TRUE(read.error().text.starts_with("a.json: "));
  EXPECT_NE(read.error().text.find("the JSON has a depth of more than 200"), std::string::npos);
}

TEST(sla_json, reads_a_report_without_a_version_and_rejects_a_newer_one) {
  EXPECT_TRUE(read_sla_json(R"({"node":"n","taken_at":0,"objectives":[]})", "a.json"));
  const auto read = read_sla_json(R"({"version":2})", "a.json");
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().text, "a.json: the report has version 2: use the release that wrote it");
}

TEST(sla_text, shows_state_compliance_and_violations) {
  const auto text = sla_text(example());
  EXPECT_NE(text.find("here & there, 2023-11-14 22:13:20 UTC\n"), std::string::npos) << text;
  EXPECT_NE(text.find("\nmemory: ok\n"), std::string::npos) << text;
  EXPECT_NE(text.find("compliance    100 % of 90 %\n"), std::string::npos) << text;
  EXPECT_NE(text.find("violated      2023-11-14 21:"), std::string::npos) << text;
  EXPECT_NE(text.find(", worst 9\n"), std::string::npos) << text;
}

TEST(sla_html, has_plots_and_escapes_names_and_labels) {
  const auto page = sla_html(example());
  EXPECT_NE(page.find("<svg"), std::string::npos);
  EXPECT_NE(page.find("here &amp; there"), std::string::npos);
  EXPECT_NE(page.find("&lt;b&gt;"), std::string::npos);
  EXPECT_EQ(page.find("<b>"), std::string::npos);
  EXPECT_EQ(page.find("http"), std::string::npos) << "needs no network";
}

TEST(span_text, uses_a_readable_unit) {
  EXPECT_EQ(span_text(20s), "20 s");
  EXPECT_EQ(span_text(90s), "1.5 min");
  EXPECT_EQ(span_text(3h), "3 h");
}

}  // namespace
}  // namespace troupe::sla_report
