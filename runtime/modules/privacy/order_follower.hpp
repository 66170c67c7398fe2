#pragma once

#include <troupe/module.hpp>
#include <troupe/published.hpp>

#include <atomic>
#include <mutex>
#include <optional>

#include "runtime/modules/privacy/orders.hpp"

namespace troupe::privacy {

/// A node's side of the orders in the store: it reports that the node runs, exports and erases what the node has
/// in memory and in its caches, and makes up for erasures that the node has missed. It creates no database.
class order_follower {
 public:
  struct running_node {
    std::string name;
    std::vector<personal_data_holder*> holders;
    std::function<std::vector<std::string>()> members;
  };

  /// Empties the caches that are older than an erasure, before any module reads them. Blocks like the store.
  order_follower(durable_store database, const catalog& data, const module_context& node);

  /// To be called once in each `order_period`.
  void tick(const running_node& node);
  void leave();
  /// What it has yet to erase, and why; empty if nothing. Thread-safe, and does not block.
  [[nodiscard]] std::string problem() const { return *problem_.get(); }

 private:
  using step = std::function<error()>;
  struct order_row {
    std::int64_t number = 0;
    std::string kind;
    std::string subject;  // empty once the order has ended
    std::int64_t erasure = 0;

    auto columns() { return std::tie(number, kind, subject, erasure); }
    [[nodiscard]] bool is_missed() const { return kind == "erase" && subject.empty(); }
  };

  [[nodiscard]] error join_store();
  void execute(const order_row& order, const running_node& node);
  void erase_memory(const std::string& subject, std::int64_t erasure, const running_node& node);
  std::vector<std::string> clear_caches();
  void attempt(step work);
  void report(const std::string& name);

  const durable_store database_;
  const catalog& data_;
  const std::string id_;
  const std::string home_;
  const std::shared_ptr<const thread_clock> clock_;
  const time_point start_ = clock_->now();

  std::timed_mutex tick_lock_;
  std::atomic<bool> has_left_ = false;
  std::optional<std::int64_t> started_after_;  // the last order before the node's start
  std::int64_t seen_ = 0;
  bool has_missed_erasure_ = false;
  std::vector<std::pair<step, std::string>> failed_;  // with the reason; repeated with each report
  std::map<std::int64_t, std::string> unsent_replies_;
  time_point next_report_;

  published<std::string> problem_;
};

}  // namespace troupe::privacy
