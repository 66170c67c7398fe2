#pragma once

#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

namespace troupe::test {

/// Metrics and the registry that they write to, for tests that read what was published.
template <class Metrics>
class observed_metrics {
 public:
  using sample_map = std::map<std::string, double>;

  template <class... Args>
  explicit observed_metrics(Args... args)
      : metrics_(new Metrics(*registry_, std::move(args)...),
                 [registry = registry_](Metrics* metrics) { delete metrics; }) {}

  /// The pointer keeps the registry alive, because actors end after their fixture's members.
  [[nodiscard]] const std::shared_ptr<Metrics>& get() const { return metrics_; }

  /// All samples that are not 0, by "name label=value ...". A histogram gives "name_count" and
  /// "name_sum".
  [[nodiscard]] sample_map samples() const {
    sample_map out;
    for (const auto& family : registry_->Collect()) {
      for (const auto& metric : family.metric) {
        std::string labels;
        for (const auto& label : metric.label) labels += " " + label.name + "=" + label.value;
        out[family.name + labels] = metric.counter.value + metric.gauge.value;
        out[family.name + "_count" + labels] = static_cast<double>(metric.histogram.sample_count);
        out[family.name + "_sum" + labels] = metric.histogram.sample_sum;
      }
    }
    std::erase_if(out, [](const auto& sample) { return sample.second == 0; });
    return out;
  }

  [[nodiscard]] double value_of(const std::string& sample) const { return samples()[sample]; }

 private:
  std::shared_ptr<prometheus::Registry> registry_ = std::make_shared<prometheus::Registry>();
  std::shared_ptr<Metrics> metrics_;
};

}  // namespace troupe::test
