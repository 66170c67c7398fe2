#pragma once

#include <troupe/module.hpp>
#include <troupe/published.hpp>
#include <troupe/store_watch.hpp>

#include <optional>
#include <variant>

#include "runtime/modules/privacy/orders.hpp"

namespace troupe::privacy {

/// A part of an erasure: it empties a cache, or erases a subject in a holder.
struct erasure_step {
  const data_declaration* cache = nullptr;
  personal_data_holder* holder = nullptr;
  std::string subject = {};  // empty stands for all
  std::int64_t erasure = 0;
  std::string problem = {};  // of its last attempt
};

/// How far a node has got with the orders.
struct order_progress {
  std::optional<std::int64_t> started_after = {};  // the last order before the node's start
  std::int64_t seen = 0;
  bool has_missed_erasure = false;
  std::vector<erasure_step> failed = {};  // They are repeated with each tick.
  std::map<std::int64_t, std::string> unsent_replies = {};
};

/// What the followers of a node share, one after the other.
struct followed_node {
  followed_node(const module_context& node, const catalog& declared);

  /// For `store_presence::join`. It renews the row of this node, which others would delete for its age.
  void write_heartbeat(sql_connection& connection) const;

  const module_context context;
  const durable_store database;
  const catalog& data;
  const std::string id;
  const std::string home;
  const time_point start;
  std::string name;  // These two are set before the first worker starts.
  std::vector<personal_data_holder*> holders;
  published<order_progress> progress;
  std::atomic<bool> is_leaving = false;  // The message may come late, or not at all.
};

/// The message that the node stops.
struct leave_notice {};
using follower_message = std::variant<store_change, leave_notice>;

/// The worker "services/privacy", a node's side of the orders in the store: it reports how far the node is, exports
/// and erases what the node has in memory and in its caches, and makes up for erasures that the node has missed.
/// It publishes its progress only after the work, so a new worker may repeat a step but skips none. It creates no
/// database.
class order_follower {
 public:
  static constexpr duration period = std::chrono::seconds(5);

  order_follower(followed_node& node, worker_timers timers)
      : node_(node), timers_(std::move(timers)), progress_(*node.progress.get()) {}

  /// Empties the caches that are older than an erasure, before any module reads them. Blocks like the store.
  static void prepare(followed_node& node);

  /// To be called once in each `period`.
  void tick();
  void operator()(const follower_message& message);

 private:
  struct order_row {
    std::int64_t number = 0;
    std::string kind;
    std::string subject;  // empty once the order has ended
    std::int64_t erasure = 0;

    auto columns() { return std::tie(number, kind, subject, erasure); }
    [[nodiscard]] bool is_missed() const { return kind == "erase" && subject.empty(); }
  };

  void follow();
  [[nodiscard]] error join_store();
  [[nodiscard]] error execute_new_orders();
  void execute(const order_row& order);
  void erase_memory(const std::string& subject, std::int64_t erasure);
  std::vector<std::string> clear_caches();
  /// Returns whether it has emptied a cache that the settings have.
  bool attempt(erasure_step step);
  void repeat_failed_steps();
  [[nodiscard]] error report();
  void leave();

  followed_node& node_;
  worker_timers timers_;
  worker_timer retry_;
  order_progress progress_;
  std::optional<std::int64_t> reported_order_;
};

}  // namespace troupe::privacy
