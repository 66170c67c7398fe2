#include "actors/sla/objective_metrics.hpp"

#include <gtest/gtest.h>
#include <prometheus/metric_family.h>

#include <cmath>
#include <map>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

class objective_metrics_test : public ::testing::Test {
 protected:
  using series_values = std::map<std::string, double>;

  objective_metrics_test() {
    status_.state = objective_state::violated;
    status_.good = 3;
    status_.bad = 1;
    status_.budget_spent = 1.5;
    status_.page_long = 3;
    status_.page_short = 4;
    status_.ticket_long = 5;
    status_.ticket_short = 6;
    status_.exhaustion_probability = 0.25;
    status_.exhausted_p10 = 7500ms;
    status_.exhausted_p50 = 8s;
    status_.exhausted_p90 = 9s;
    status_.violations_total = 1;
    status_.samples = 11;
    status_.missing = 12;
    status_.unusable = 13;
  }

  /// Returns the series that have a value, without what their names and labels have in common.
  series_values values() {
    series_values out;
    for (const auto& family : registry_.Collect()) {
      for (const auto& series : family.metric) {
        auto name = family.name.substr(std::string_view("troupe_objective_").size());
        for (const auto& label : series.label) {
          if (label.name != "objective" || label.value != "memory")
            name.append(" ").append(label.name).append("=").append(label.value);
        }
        const double value =
            name.find("_total") == std::string::npos ? series.gauge.value : series.counter.value;
        if (!std::isnan(value)) out[name] = value;
      }
    }
    return out;
  }

  prometheus::Registry registry_;
  objective_metrics metrics_{registry_, "memory"};
  objective_status status_;
};

TEST_F(objective_metrics_test, each_figure_of_the_status_has_its_series) {
  metrics_.update(status_);
  metrics_.update(status_);
  EXPECT_EQ(values(), (series_values{{"state", 2},
                                     {"compliance", 0.75},
                                     {"budget_spent", 1.5},
                                     {"burn_rate window=page_long", 3},
                                     {"burn_rate window=page_short", 4},
                                     {"burn_rate window=ticket_long", 5},
                                     {"burn_rate window=ticket_short", 6},
                                     {"exhaustion_probability", 0.25},
                                     {"exhaustion_seconds forecast_quantile=0.1", 7.5},
                                     {"exhaustion_seconds forecast_quantile=0.5", 8},
                                     {"exhaustion_seconds forecast_quantile=0.9", 9},
                                     {"violations_total", 1},
                                     {"samples_total outcome=used", 11},
                                     {"samples_total outcome=missing", 12},
                                     {"samples_total outcome=unusable", 13}}));
}

TEST_F(objective_metrics_test, without_a_forecast_the_budget_lasts_for_ever) {
  metrics_.update({});
  EXPECT_EQ(values().at("exhaustion_seconds forecast_quantile=0.5"), HUGE_VAL);
}

TEST_F(objective_metrics_test, only_the_counters_keep_a_value_after_a_clear) {
  metrics_.update(status_);
  metrics_.clear();
  EXPECT_EQ(values(), (series_values{{"violations_total", 1},
                                     {"samples_total outcome=used", 11},
                                     {"samples_total outcome=missing", 12},
                                     {"samples_total outcome=unusable", 13}}));
}

TEST_F(objective_metrics_test, counters_never_decrease_and_a_new_objective_continues_them) {
  metrics_.update(status_);
  status_.samples = 4;
  metrics_.update(status_);
  EXPECT_EQ(values().at("samples_total outcome=used"), 11);
  objective_metrics(registry_, "memory").update(status_);
  EXPECT_EQ(values().at("samples_total outcome=used"), 15);
}

}  // namespace
}  // namespace troupe::sla
