#pragma once

#include <troupe/module.hpp>
#include <troupe/store.hpp>

#include "runtime/shared/optional_store.hpp"
#include "runtime/store/crash_note.hpp"
#include "runtime/store/default_store.hpp"
#include "runtime/store/heartbeat_worker.hpp"
#include "runtime/store/watch_worker.hpp"

namespace troupe::store {

void define_store_metrics(metric_registry& metrics, const durable_store& store);

/// The store of a node as a module: its tables, outbox, health and metrics. While nothing but a cluster
/// without members rests on it, it starts nothing and does not open the database.
class store_module final : public node_module,
                           public durable_store,
                           public store_watcher,
                           public store_presence,
                           public optional_store {
 public:
  explicit store_module(const module_context& node);

  /// For a cluster that runs: the store is in use, and the cluster calls `recover`.
  void serve_cluster() noexcept { serves_cluster_ = true; }
  [[nodiscard]] bool serves_modules() const noexcept { return serves_modules_; }
  /// See `crash_note::blame`.
  [[nodiscard]] std::string blame() const { return crash_note_ ? crash_note_->blame() : ""; }

  void add_listener(std::string query, listener notify) override;

  [[nodiscard]] const std::string& node_id() const noexcept override { return heartbeat_->id; }
  void join(std::function<void(sql_connection&)> write) override;
  [[nodiscard]] bool is_cut_off() const noexcept override { return heartbeat_->is_cut_off; }

  [[nodiscard]] error read_tables(const sql_work& work) const override {
    return exists() ? read(work) : error{};
  }
  [[nodiscard]] error write_tables(const sql_work& work) const override {
    return transaction(work);
  }

  void add_services(group& services) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override;
  void release() override;

 private:
  store_module(const module_context& node, std::shared_ptr<default_store> unnamed);

  [[nodiscard]] error check_tables() const;
  void start_watching();
  void start_heartbeat();

  const module_context node_;
  const std::shared_ptr<published<std::vector<watched_query>>> watched_ =
      std::make_shared<published<std::vector<watched_query>>>();
  std::optional<group> parent_of_watch_;  // from `add_services` until the first listener
  const std::shared_ptr<heartbeat_state> heartbeat_;
  std::optional<group> parent_of_heartbeat_;  // from `add_services` until the first `join`
  keeper<last_heartbeat> heartbeat_worker_;
  std::shared_ptr<const void> presence_;    // keeps `store restore` away while the node runs
  std::unique_ptr<crash_note> crash_note_;  // null in a simulation
  bool serves_modules_ = true;
  bool serves_cluster_ = false;
};

}  // namespace troupe::store
