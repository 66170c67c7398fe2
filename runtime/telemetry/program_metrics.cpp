// `metrics_for_program` of metrics.hpp.

#include "runtime/shared/reserved_names.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::telemetry {
namespace {

class program_metrics final : public metric_registry {
 public:
  explicit program_metrics(std::shared_ptr<metrics> all) : all_(std::move(all)) {}

  prometheus::Counter& counter(const std::string& name, const std::string& help,
                               const label_values& labels) override {
    return registry_for(name).counter(name, help, labels);
  }
  prometheus::Gauge& gauge(const std::string& name, const std::string& help,
                           const label_values& labels) override {
    return registry_for(name).gauge(name, help, labels);
  }
  prometheus::Histogram& latency(const std::string& name, const std::string& help,
                                 const label_values& labels) override {
    return registry_for(name).latency(name, help, labels);
  }
  void observable_counter(const std::string& name, const std::string& help, value_callback callback,
                          const label_values& labels) override {
    registry_for(name).observable_counter(name, help, std::move(callback), labels);
  }
  void observable_gauge(const std::string& name, const std::string& help, value_callback callback,
                        const label_values& labels) override {
    registry_for(name).observable_gauge(name, help, std::move(callback), labels);
  }

  [[nodiscard]] prometheus::Registry& registry() noexcept override { return all_->registry(); }
  void remove_series(std::string_view prefix, const label_values& labels) override {
    all_->remove_series(prefix, labels);
  }
  [[nodiscard]] std::vector<prometheus::MetricFamily> collect(
      const name_filter& wanted) const override {
    return all_->collect(wanted);
  }

 private:
  metrics& registry_for(const std::string& name) {
    const bool may_be_built_in = name.starts_with("troupe_") || name.starts_with("process_");
    return may_be_built_in && !reserved::metrics.contains(name) ? all_->replace(name) : *all_;
  }

  std::shared_ptr<metrics> all_;
};

}  // namespace

std::shared_ptr<metric_registry> metrics_for_program(std::shared_ptr<metrics> all) {
  return std::make_shared<program_metrics>(std::move(all));
}

}  // namespace troupe::telemetry
