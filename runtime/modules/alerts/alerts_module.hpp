#pragma once

#include <troupe/alerts.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/pseudonyms.hpp>
#include <troupe/support/mix.hpp>

#include <set>

#include "runtime/modules/alerts/channel_sender.hpp"
#include "runtime/modules/alerts/evaluator.hpp"

namespace troupe::alerts {

/// What this node knew at its last evaluation.
struct local_view {
  evaluation latest = {};
  channel_states channels = {};
  std::string store_problem = {};
  ledger unstored = {};  // These two stand in for the store on a node that has none.
  history unstored_history = {};
};

/// Alerts as a module of a node. Its task "services/alerts" evaluates the rules, and then updates the
/// `ledger` in the store. It creates a store only for a configured rule or channel, or for a silence.
class alerts_module final : public node_module, public alerts_handle, public personal_data_holder {
 public:
  explicit alerts_module(const module_context& node);

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point /*until*/) override { stop_.request_stop(); }
  [[nodiscard]] error raise(alert_event event) override;
  [[nodiscard]] result<bool> is_firing(const std::string& rule_name) const override;
  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override;
  [[nodiscard]] error erase_data(const data_subject& subject) override;

  [[nodiscard]] local_view view() const;
  [[nodiscard]] bool has_store() const;
  [[nodiscard]] const address_pseudonyms& pseudonyms() const noexcept { return pseudonyms_; }
  [[nodiscard]] const durable_store& store() const noexcept { return store_; }
  [[nodiscard]] const std::string& node_name() const noexcept { return node_name_; }
  [[nodiscard]] const std::vector<std::unique_ptr<channel_sender>>& senders() const noexcept {
    return senders_;
  }
  [[nodiscard]] std::uint64_t random() { return mix(seed_, ++draws_); }

 private:
  /// What only the task uses.
  struct task_state {
    std::map<std::string, alert> unreported = {};  // have fired while the store was down
    time_point store_changed = {};  // since when the store has worked, or failed, without a break
    bool store_works = true;
    ledger emergency = {};  // of the alert that says that the store is down
    std::set<std::string> logged_rules = {};
  };

  void remove_if(
      const std::function<bool(const label_map&, const std::string& detail)>& is_removed);
  void tick(time_point now);
  void log_rule_problems(const std::vector<rule_status>& rules);
  [[nodiscard]] result<channel_states> exchange(const std::vector<alert>& current, time_point now);
  void keep_in_memory(const std::vector<alert>& current);
  void update_ledger(sql_connection& connection, stored_view& stored, std::vector<alert> own,
                     time_point now) const;
  void notify_without_store(const std::vector<alert>& current, const error& problem,
                            time_point now);
  [[nodiscard]] duration node_timeout() const;
  [[nodiscard]] store_time calendar_time() const {
    return std::chrono::floor<store_time>(node_.wall_time().time_since_epoch());
  }

  const module_context node_;
  const alerts_settings settings_;
  const durable_store store_;
  const address_pseudonyms pseudonyms_;
  const std::uint64_t seed_;
  std::atomic<std::uint64_t> draws_ = 0;
  std::atomic<bool> is_configured_ =
      settings_.enabled && !(settings_.rules.empty() && settings_.channels.empty());
  std::string node_name_;
  std::stop_source stop_;
  std::vector<channel> channels_;
  std::vector<std::unique_ptr<channel_sender>> senders_;
  std::mutex task_lock_;  // for the next two; it is taken before the other one
  evaluator evaluator_;
  task_state task_;
  mutable std::mutex lock_;  // for the two below
  std::optional<std::vector<rule>> new_rules_;
  local_view view_;
};

[[nodiscard]] std::vector<http_route> alert_routes(alerts_module& module);
[[nodiscard]] std::vector<data_declaration> data_declarations();

}  // namespace troupe::alerts
