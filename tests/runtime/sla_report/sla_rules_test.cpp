#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <troupe/options.hpp>
#include "runtime/sla_report/prometheus_rules.hpp"
#include "tests/support/paths.hpp"

namespace troupe::sla_report {
namespace {

namespace fs = std::filesystem;

struct outcome {
  int exit_code = -1;
  std::string output;
};

outcome run(const std::string& command) {
  outcome result;
  FILE* pipe = popen((command + " 2>&1").c_str(), "r");
  if (pipe == nullptr) return result;
  std::array<char, 4096> buffer{};
  while (const auto size = fread(buffer.data(), 1, buffer.size(), pipe)) {
    result.output.append(buffer.data(), size);
  }
  result.exit_code = WEXITSTATUS(pclose(pipe));
  return result;
}

/// Returns the built-in objectives and some more, so that each aggregation, metric kind and
/// operator occurs.
std::vector<objective> all_sorts() {
  std::vector<objective> all = built_in_objectives();
  objective sample;
  sample.metric = metric_selector{"memory_bytes", {}};
  sample.target = 0.95;
  sample.window = std::chrono::hours(1);
  sample.threshold = 5;
  using enum comparison;
  int number = 0;
  const auto add = [&] {
    sample.name = "sort_" + std::to_string(++number);
    all.push_back(sample);
  };
  for (const auto op : {at_least, at_most, equal, above, below}) {
    sample.op = op;
    add();
  }
  sample.kind = metric_kind::summary;
  sample.by = aggregation::quantile;
  add();
  sample.kind = metric_kind::histogram;
  sample.op = at_most;
  sample.by = aggregation::share;
  add();
  return all;
}

class sla_rules : public testing::Test {
 protected:
  void SetUp() override {
    if (run("command -v promtool").exit_code != 0) {
      GTEST_SKIP() << "promtool is absent; it is in Debian's package prometheus";
    }
    folder_ = fs::path(testing::TempDir()) / ("troupe_rules_" + std::to_string(getpid()));
    fs::create_directories(folder_);
  }
  void TearDown() override { fs::remove_all(folder_); }

  std::string write(const std::string& name, const std::string& text) {
    std::ofstream(folder_ / name) << text;
    return (folder_ / name).string();
  }

  fs::path folder_;
};

TEST_F(sla_rules, promtool_accepts_the_rules_of_every_kind_of_objective) {
  const auto checked =
      run("promtool check rules " + write("rules.yaml", prometheus_rules(all_sorts())));
  EXPECT_EQ(checked.exit_code, 0) << checked.output;
  EXPECT_NE(checked.output.find("SUCCESS"), std::string::npos) << checked.output;
}

TEST_F(sla_rules, the_shipped_rule_file_matches_the_built_in_objectives) {
  std::ifstream stream(fs::path(source_path()) / "config/alerts/objectives.yaml");
  std::ostringstream shipped;
  shipped << stream.rdbuf();
  EXPECT_EQ(shipped.str(), prometheus_rules(built_in_objectives()))
      << "write it anew: troupe sla rules --output config/alerts/objectives.yaml";
}

// All answers are in time for five minutes. Then a fifth of them is late for ten minutes, then
// none. This is a burn rate of 200, which is over both 14.4 and 6: both alerts fire while it lasts,
// and the page alert stops a minute after it.
constexpr const char* burning = R"(rule_files: [rules.yaml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - series: troupe_sla_answers_total{in_time="yes",instance="a"}
        values: 0+1000x30 30800+800x60 79800+1000x60
      - series: troupe_sla_answers_total{in_time="no",instance="a"}
        values: 0+0x30 200+200x60 12200+0x60
    alert_rule_test:
      - eval_time: 5m
        alertname: TroupeObjectiveBurns
        exp_alerts: []
      - eval_time: 14m
        alertname: TroupeObjectiveBurns
        exp_alerts:
          - exp_labels: {severity: page, objective: answered_in_time, instance: a}
            exp_annotations: {summary: "SUMMARY 14.4 times as fast as it may"}
          - exp_labels: {severity: ticket, objective: answered_in_time, instance: a}
            exp_annotations: {summary: "SUMMARY 6 times as fast as it may"}
      - eval_time: 18m
        alertname: TroupeObjectiveBurns
        exp_alerts: []
)";

TEST_F(sla_rules, alerts_fire_only_while_the_budget_burns) {
  write("rules.yaml", prometheus_rules({built_in_objectives().front()}));
  std::string test = burning;
  const std::string summary = "answered_in_time: the error budget of " +
                              describe(built_in_objectives().front()) + " burns more than";
  // The text stands inside double quotes in YAML.
  std::string quoted;
  for (const char c : summary) quoted += c == '"' ? std::string("\\\"") : std::string(1, c);
  for (auto at = test.find("SUMMARY"); at != std::string::npos; at = test.find("SUMMARY")) {
    test.replace(at, 7, quoted);
  }
  const auto tested = run("promtool test rules " + write("test.yaml", test));
  EXPECT_EQ(tested.exit_code, 0) << tested.output;
}

// A gauge that is over its threshold for the last ten of thirty minutes. The rules record it as the
// ratio of bad evaluations.
constexpr const char* over = R"(rule_files: [rules.yaml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - series: process_resident_memory_bytes{instance="a"}
        values: 1000000000+0x120 3000000000+0x60
    promql_expr_test:
      - expr: troupe:objective_bad{objective="memory"}
        eval_time: 10m
        exp_samples: [{labels: 'troupe:objective_bad{objective="memory",instance="a"}', value: 0}]
      - expr: troupe:objective_bad{objective="memory"}
        eval_time: 25m
        exp_samples: [{labels: 'troupe:objective_bad{objective="memory",instance="a"}', value: 1}]
    alert_rule_test:
      - eval_time: 19m
        alertname: TroupeObjectiveBurns
        exp_alerts: []
)";

TEST_F(sla_rules, the_rules_of_a_gauge_record_whether_it_misses_its_objective) {
  const auto& all = built_in_objectives();
  write("rules.yaml", prometheus_rules({all.back()}));
  const auto tested = run("promtool test rules " + write("test.yaml", over));
  EXPECT_EQ(tested.exit_code, 0) << tested.output;
}

}  // namespace
}  // namespace troupe::sla_report
