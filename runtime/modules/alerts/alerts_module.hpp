#pragma once

#include <troupe/alerts.hpp>
#include <troupe/personal_data.hpp>

#include "runtime/modules/alerts/ledger_keeper.hpp"

namespace troupe::alerts {

/// Alerts as a module of a node: a `ledger_keeper`, and a `channel_sender` for each channel.
class alerts_module final : public node_module, public alerts_handle, public personal_data_holder {
 public:
  explicit alerts_module(const module_context& node) : parts_(node) {}

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override {
    parts_.is_stopping = true;
    drain_end_ = until;
  }
  void close(time_point until) override;
  void save(bool was_ready) override;
  [[nodiscard]] error raise(alert_event event) override;
  void when_stored(const std::function<void(error)>& done) override;
  [[nodiscard]] error flush() override;
  [[nodiscard]] result<bool> is_firing(const std::string& rule_name) const override;
  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override;
  [[nodiscard]] error erase_data(const data_subject& subject) override;

  [[nodiscard]] local_view view() const { return *parts_.view.get(); }
  [[nodiscard]] const durable_store& store() const noexcept { return parts_.store; }

 private:
  void start_sender(group& services, channel_line& line);
  [[nodiscard]] error await_keeper() const;
  [[nodiscard]] bool has_unstored_event() const;

  alerts_parts parts_;
  keeper<ledger_order> keeper_;
  std::atomic<bool> has_keeper_ = false;
  time_point drain_end_;
};

[[nodiscard]] std::vector<http_route> alert_routes(alerts_parts& parts);
[[nodiscard]] std::vector<data_declaration> data_declarations();

}  // namespace troupe::alerts
