#pragma once

#include <troupe/module.hpp>
#include <troupe/published.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/mix.hpp>

#include <atomic>

#include "runtime/modules/rollouts/code_source.hpp"
#include "runtime/modules/rollouts/store_follower.hpp"

namespace troupe::rollouts {

/// Rollouts and gates as a module of a node: the orders, and the keeper "services/rollouts" that follows the
/// store. Most functions may be used only after `add_services`.
class rollouts_module final : public node_module,
                              public rollouts_handle,
                              public version_source_handle,
                              public file_sets::served_versions {
 public:
  explicit rollouts_module(const module_context& node);

  [[nodiscard]] error start(const std::string& service, const std::vector<std::string>& versions,
                            const rollout_options& options, const order_note& note) override;
  [[nodiscard]] error activate(const std::string& service, const std::string& version,
                               const order_note& note) override;
  [[nodiscard]] error promote(const std::string& service, const order_note& note) override {
    return promote_version(service, {}, note);
  }
  [[nodiscard]] error promote_version(const std::string& service, const std::string& version,
                                      const order_note& note);
  [[nodiscard]] error abort(const std::string& service, const order_note& note) override;
  [[nodiscard]] error roll_back(const std::string& service, const order_note& note) override;
  [[nodiscard]] error roll_back_locally(const std::string& service, const order_note& note);
  [[nodiscard]] error change_gate(const std::string& name, const gate_order& order,
                                  const order_note& note) override;
  [[nodiscard]] result<rollout_status> status(const std::string& service) const override;
  [[nodiscard]] result<rollout_plan> stored_plan(const std::string& service) const override;
  [[nodiscard]] error reward(const std::string& service, request_id call, double value) override;
  [[nodiscard]] std::shared_ptr<const feature_gate> gate(const std::string& name,
                                                         bool is_open) override {
    return gates_.gate(name, is_open);
  }

  version_chooser attach(const std::string& service, const std::optional<own_model>& own) override;
  void announce(const std::string& service,
                const std::map<std::string, stored_version>& versions) override;
  [[nodiscard]] error check_version(const std::string& service, const std::string& version,
                                    const loaded_model& loaded) const override;
  void load_wanted(const std::string& service, const version_loader& load) override;
  void load_active(const std::string& service, const version_loader& load) override;
  void take_folders(const std::string& service, const folder_loader& load) override;
  [[nodiscard]] role_map roles() const override;
  [[nodiscard]] std::int64_t revision() const override { return follower_->revision(); }
  [[nodiscard]] bool uses_store() const override { return follower_->is_awake(); }
  [[nodiscard]] error read_store(const std::function<void(sql_connection&)>& work) const override {
    return read_tables(store_, work);
  }
  [[nodiscard]] rollout_plan plan_in(sql_connection& connection,
                                     const std::string& service) const override;
  [[nodiscard]] error change_source(std::string_view kind, const std::string& subject,
                                    const order_note& note, const source_order& work) override;

  void take_versions(const std::string& service, const loader& load) override;
  [[nodiscard]] result<file_sets::fixed_code_ptr> open_version(
      const std::string& service, const std::string& version) const override;
  void describe_version(const std::string& service, const std::string& version,
                        const file_sets::version_contents& contents) override;
  void note_files(const std::string& service, const std::string& version,
                  const detail::version_files& files) override;
  void watch_contents(const std::string& service, const detail::content_watcher& watcher) override;
  void note_data_origin(const std::string& service, const std::string& version,
                        const std::string& origin) override;
  [[nodiscard]] std::string serving_version(const std::string& service) const override;
  void watch_first_version(const std::string& service,
                           const std::function<std::string()>& warning) override;
  [[nodiscard]] error defer_first_version(const service_definition& first,
                                          const std::function<void()>& add_sources) override;
  void replace_first_version(const service_definition& workers) override;

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  [[nodiscard]] error check_readiness() const override;
  void prepare_stop(time_point until) override;
  void release() override;

  /// Calls `work` in a transaction, and then follows what it has written. Its error is the result; it must
  /// have written nothing then.
  [[nodiscard]] error give_order(const order_note& note,
                                 const std::function<error(sql_connection&)>& work);
  [[nodiscard]] std::uint64_t random() { return mix(seed_, ++draws_); }
  [[nodiscard]] const durable_store& store() const noexcept { return store_; }
  [[nodiscard]] version_table& versions() const noexcept { return *versions_; }
  [[nodiscard]] store_follower& follower() const noexcept { return *follower_; }
  [[nodiscard]] const gate_table& gates() const noexcept { return gates_; }
  /// The members of the cluster that take no part, because they report to no store that this node reads.
  [[nodiscard]] std::vector<std::string> silent_members(const node_reports& nodes) const;
  /// The view for a status. A version in Python counts as failed on this node while none of its workers can
  /// start. Orders and the judge do not see that. It blocks like `node::health_report`.
  [[nodiscard]] node_view view_with_workers() const;

 private:
  [[nodiscard]] error record_deployed(const std::string& service,
                                      const std::vector<std::string>& versions);
  using plan_order = std::function<result<change>(plan&, const step_tally&, order_moment)>;

  [[nodiscard]] error change_plan(const std::string& service, const order_note& note,
                                  const plan_order& order);
  [[nodiscard]] error replace_version(const std::string& service,
                                      const std::function<error()>& order);
  void report_change(std::string_view kind, const std::string& subject,
                     const change& happened) const;
  [[nodiscard]] rollout_settings settings() const { return *settings_.get(); }

  const module_context node_;
  const module_parts& parts_ = node_.parts;
  const durable_store store_;
  const std::uint64_t seed_;
  std::atomic<std::uint64_t> draws_ = 0;
  published<rollout_settings> settings_;
  gate_table gates_;
  std::shared_ptr<version_table> versions_;
  std::unique_ptr<store_follower> follower_;
  std::unique_ptr<code_source> code_;  // null unless the node takes new code
  std::atomic<bool> has_started_ = false;
};

/// Returns `bad_input` with the services that there are.
[[nodiscard]] error unknown_service(const std::string& service, const node_reports& nodes);

}  // namespace troupe::rollouts
