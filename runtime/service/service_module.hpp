#pragma once

#include <memory>

#include "runtime/node/background_work.hpp"
#include "runtime/node/call_drain.hpp"
#include "runtime/node/node_context.hpp"
#include "runtime/node/service_inspector.hpp"
#include "runtime/node/worker_resizer.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

/// The services, tasks and actors that an embedding program adds to its node. They are below the
/// supervisor "services".
class service_module final : public node_module,
                             public group,
                             public background_worker,
                             public call_drain,
                             public worker_resizer,
                             public service_inspector {
 public:
  explicit service_module(const node_context& node);

  [[nodiscard]] const std::shared_ptr<supervised_group>& root() const noexcept {
    return implementation();
  }

  /// See `node::add_health_check`.
  void add_health_check(std::string name, std::move_only_function<error()> check);

  [[nodiscard]] module_children children() override;
  [[nodiscard]] error check_readiness() const override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  [[nodiscard]] std::vector<breaker_report> breakers() const override;
  [[nodiscard]] std::optional<error> order_breaker(std::string_view dependency,
                                                   breaker_order order) override;
  [[nodiscard]] std::uint64_t open_requests() const override {
    return root_->environment().open_requests->value() + root_->environment().upkeep->value();
  }
  void await_calls(time_point until) override;
  // The routers respond to the requests that are still open after that, when the tree stops them.
  void close(time_point until) override;
  void resize(const std::vector<service_setting>& wanted, reload_report& report) override;
  /// It has only the next timer and the stray actors of the keys that stay on this node.
  [[nodiscard]] result<background_work> inspect_work() const override;
  [[nodiscard]] std::vector<inspected_service> inspect_services() const override;
  void rank_keys(mailbox_ranking& ranking) const override;
  void save(bool was_ready) override;
  void release() override;

 private:
  const std::shared_ptr<supervised_group>& root_ = implementation();
  mutable std::mutex checks_lock_;
  std::vector<std::pair<std::string, std::function<error()>>> health_checks_;
};

[[nodiscard]] std::unique_ptr<node_module> make_service_module(const node_context& node);

/// The node as its services and their clients see it.
[[nodiscard]] std::shared_ptr<service_host> make_threaded_host(const node_context& node);

[[nodiscard]] bool serve_built_in_objectives(const std::vector<module_definition>& modules);

/// Leaves out the built-in objectives whose metrics would be missing, unless the program has changed
/// them. See `module_definition`.
[[nodiscard]] options with_served_objectives(options settings, bool serves_built_in_objectives);

}  // namespace troupe::detail
