#pragma once

#include "runtime/modules/alerts/alerts_parts.hpp"

namespace troupe::alerts {

/// The keeper responds when it has executed the order.
enum class ledger_order : std::uint8_t {
  apply_erasures,    // those of `alerts_parts::erasures`
  store_events,      // See `alerts_handle::when_stored`.
  store_last_alerts  // The node stops, and no tick follows.
};

/// The worker "services/alerts". It evaluates the rules, and then updates the `ledger` in the store.
///
/// Its heir has the rules with their windows. If the heir is lost or half-written, the alerts of the published view
/// go on. The ledger notifies only changes, so a repeated update notifies nothing.
class ledger_keeper {
 public:
  ledger_keeper(alerts_parts& parts, worker_context& context);

  void tick();
  [[nodiscard]] result<success> operator()(ledger_order order);

 private:
  struct rule_memory {
    std::optional<evaluator> rules = {};
    published<std::vector<rule>>::version definitions = {};
    std::set<std::string> logged_problems = {};
    bool is_whole = false;
  };

  void erase();
  [[nodiscard]] result<success> store_last_alerts();
  [[nodiscard]] result<success> store_events();
  void evaluate(time_point now, bool has_store, rule_scope scope);
  /// Logs each alert that fires in `alerts` and not in `others`.
  void log_difference(const char* event, const std::vector<alert>& alerts,
                      const std::vector<alert>& others) const;
  void log_rule_problems();
  void keep_in_memory();
  [[nodiscard]] result<channel_states> exchange(time_point now);
  void update_ledger(sql_connection& connection, stored_view& stored, std::vector<alert> own,
                     time_point now) const;
  void notify_without_store(time_point now);
  /// Whether the store has worked, or failed, for as long as the alerts of a lost node stay.
  [[nodiscard]] bool is_store_settled(time_point now) const {
    return now - view_.store_changed >= node_timeout_;
  }

  alerts_parts& parts_;
  const duration node_timeout_;
  const std::shared_ptr<rule_memory> memory_;
  local_view view_;
};

}  // namespace troupe::alerts
