#include "chaos/engine/world/fault_injector.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

namespace troupe::chaos {

injected_fault& fault_injector::add(std::string name, const fault_family& family, selector targets,
                                    const fault_settings& settings) {
  return *faults_.emplace_back(std::make_unique<injected_fault>(
      std::move(name), family, std::move(targets), settings, environment_));
}

void fault_injector::switch_on(injected_fault& fault, const fault_target* aim) {
  const std::lock_guard hold(environment_.lock);
  if (!fault.is_on()) ++faults_on_;
  fault.begin(aim);
}

void fault_injector::switch_off(injected_fault& fault) {
  const std::lock_guard hold(environment_.lock);
  if (fault.is_on()) --faults_on_;
  fault.end();
}

void fault_injector::switch_all_off() {
  for (const auto& fault : faults_) switch_off(*fault);
}

target_faults fault_injector::faults_at(const fault_target& target) const {
  target_faults out;
  for (const auto& fault : faults_) {
    if (fault->may_affect(target)) out.push_back(fault.get());
  }
  return out;
}

void fault_injector::decide(message_delivery& delivery, const target_faults& faults) {
  const std::lock_guard hold(environment_.lock);
  for (auto* const fault : faults) fault->decide(delivery);
}

// TCP repairs what the other faults would do to a segment.
std::optional<duration> fault_injector::transit(const fault_target& link) {
  target_faults faults = faults_at(link);
  std::erase_if(faults, [](const injected_fault* fault) {
    const std::string_view family = fault->family().name;
    return family != "partition" && family != "loss" && family != "latency";
  });
  const auto segment =
      caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, caf::message());
  message_delivery delivery(link, *segment);
  decide(delivery, faults);
  if (delivery.lost) return std::nullopt;
  return delivery.delay;
}

std::optional<duration> fault_injector::delay_of(dependency callee, std::uint32_t node) {
  const std::lock_guard hold(environment_.lock);
  outside_call call{.callee = callee, .node = {node, ""}};
  for (const auto& fault : faults_) fault->decide(call);
  return call.delay;
}

planned_request fault_injector::plan_request(std::uint32_t node, duration deadline) {
  const std::lock_guard hold(environment_.lock);
  planned_request request{.node = {node, ""}, .deadline = deadline};
  for (const auto& fault : faults_) fault->decide(request);
  return request;
}

bool fault_injector::needs_messages(const fault_target& target) const {
  return any_on() && std::ranges::any_of(faults_, [&](const auto& fault) {
           return fault->needs_messages() && fault->may_affect(target);
         });
}

caf::mailbox_element_ptr fault_injector::apply(const message_changes& changes,
                                               caf::mailbox_element_ptr message) {
  const std::lock_guard hold(environment_.lock);
  for (const auto& change : changes) {
    if (message) message = change(std::move(message));
  }
  return message;
}

duration fault_injector::stretched(const fault_target& target, const target_faults& faults,
                                   duration cost) {
  const std::lock_guard hold(environment_.lock);
  for (auto* const fault : faults) {
    if (fault->is_on()) cost = fault->stretch(target, cost);
  }
  return cost;
}

bool fault_injector::fails_start(const fault_target& target) {
  const std::lock_guard hold(environment_.lock);
  return std::ranges::any_of(faults_at(target), [&](injected_fault* fault) {
    return fault->is_on() && fault->fails_start(target);
  });
}

}  // namespace troupe::chaos
