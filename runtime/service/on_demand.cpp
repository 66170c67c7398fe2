// The functions of the public interface (runtime/include/troupe/on_demand.hpp).

#include <troupe/on_demand.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>

#include "runtime/service/applicable_options.hpp"
#include "runtime/service/group_orders.hpp"
#include "runtime/service/service_branch.hpp"

namespace troupe::detail {
namespace {

using started_service = result<std::shared_ptr<service_client>>;

/// Stands for a service until that runs, and keeps its first calls.
class starting_client final : public standalone_client {
 public:
  starting_client(std::shared_ptr<supervised_group> parent, service_definition definition,
                  bool yields)
      : standalone_client(parent->environment().host, definition.options.deadline,
                          parent->environment().host->parts().log),
        definition_(std::move(definition)),
        yields_(yields),
        losses_(std::make_shared<lost_messages>(parent->environment().host,
                                                concat({parent->path(), "/", definition_.name}),
                                                host().parts().log)),
        parent_(std::move(parent)) {}

  void count_rejection() override {
    if (const auto target = running()) target->count_rejection();
  }
  [[nodiscard]] error invalidate(const any_value& request) override {
    const auto target = running();
    return target ? target->invalidate(request) : error{};
  }
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override { return losses_; }
  [[nodiscard]] error post(any_value&& message, const shared_attributes& attributes,
                           send_mode mode) override {
    const auto target = running();
    return target ? target->post(std::move(message), attributes, mode)
                  : hosted_client::post(std::move(message), attributes, mode);
  }

 private:
  struct waiting_call {
    outgoing_request request;
    watched_callback caller;  // The deadline holds also while the start is stuck.
  };

  [[nodiscard]] std::shared_ptr<service_client> running() {
    const std::lock_guard hold(lock_);
    return outcome_ && *outcome_ ? **outcome_ : nullptr;
  }

  error try_send(outgoing_request& request,
                 std::move_only_function<void(any_result)>& done) override {
    std::unique_lock hold(lock_);
    if (const std::optional<started_service> outcome = outcome_) {
      hold.unlock();
      if (!*outcome) return outcome->error();
      (**outcome)->send(std::move(request), std::move(done));
      return {};
    }
    if (waiting_.size() > definition_.options.waiting_limit)
      return {errc::overloaded, "as many requests wait for the start as may (waiting_limit)"};
    watched_callback caller(watch_.get(), request.deadline, std::move(done));
    waiting_.push_back({std::move(request), std::move(caller)});
    const std::shared_ptr<supervised_group> parent = std::move(parent_);
    hold.unlock();
    if (parent) begin(*parent);
    return {};
  }

  void begin(supervised_group& parent) {
    const auto add = [&](const std::string& name) {
      service_definition named = definition_;
      named.name = name;
      parent.begin_service(
          std::move(named),
          std::bind_front(&starting_client::finish,
                          std::static_pointer_cast<starting_client>(shared_self())));
    };
    if (yields_) return parent.add_yielding(definition_.name, add);
    add(definition_.name);
  }

  void finish(started_service outcome) {
    std::vector<waiting_call> calls;
    {
      const std::lock_guard hold(lock_);
      if (outcome_) return;
      outcome_ = std::move(outcome);
      calls.swap(waiting_);
    }
    for (waiting_call& call : calls) {
      if (auto done = call.caller.take()) send(std::move(call.request), std::move(done));
    }
  }

  const service_definition definition_;
  const bool yields_;
  const std::shared_ptr<lost_messages> losses_;
  const std::shared_ptr<watchdog> watch_ = host().watch();
  std::mutex lock_;                           // of all that follows
  std::shared_ptr<supervised_group> parent_;  // until the first call
  std::optional<started_service> outcome_;
  std::vector<waiting_call> waiting_;
};

}  // namespace

std::shared_ptr<service_client> on_demand_client(const group& parent,
                                                 service_definition definition) {
  const std::shared_ptr<supervised_group>& owner = parent.implementation();
  const auto permit = owner->environment().host->enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  check_member_name(definition.name);
  apply_settings(owner->environment().host->parts().settings.services, definition);
  if (const error problem = check(definition.options)) {
    throw std::invalid_argument(
        concat({"options of the service '", definition.name, "': ", problem.text}));
  }
  if (definition.options.isolated) {
    throw std::invalid_argument(concat(
        {"options of the service '", definition.name, "': isolated: not for a service on demand"}));
  }
  require_applicable_options(definition, owner->environment().host->parts().settings.services);
  const bool yields = parent.is_for_built_in_modules();
  if (!yields) owner->claim(definition.name);
  return std::make_shared<starting_client>(owner, std::move(definition), yields);
}

}  // namespace troupe::detail
