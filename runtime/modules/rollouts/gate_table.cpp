#include "runtime/modules/rollouts/gate_table.hpp"

#include <troupe/support/text.hpp>

#include <atomic>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::rollouts {

class gate_table::live_gate final : public feature_gate {
 public:
  explicit live_gate(std::string name) : name_(std::move(name)), salt_(salt_of_gate(name_)) {}

  void set(std::shared_ptr<const gate_rule> rule) {
    const std::lock_guard hold(lock_);
    rule_.swap(rule);
    const bool is_open_for_all = !rule_->is_off && rule_->percent == 100;
    answer_ = !rule_->is_same_for_all() ? answer::depends
              : is_open_for_all         ? answer::open
                                        : answer::closed;
  }

  [[nodiscard]] bool is_open(std::string_view tenant, std::string_view key) const override {
    const answer known = answer_.load(std::memory_order_relaxed);
    if (known != answer::depends) return known == answer::open;
    const std::lock_guard hold(lock_);
    return rule_->decide(salt_, tenant, key).is_open;
  }

  [[nodiscard]] error check(const call_attributes& attributes) const override {
    if (is_open(attributes.caller, attributes.routing_key)) return {};
    const std::lock_guard hold(lock_);
    return {errc::unavailable, concat({"the feature '", name_, "' is ",
                                       rule_->is_off ? "switched off" : "not open to you",
                                       rule_->reason.empty() ? "" : ": ", rule_->reason})};
  }

 private:
  enum class answer : std::uint8_t { closed, open, depends };

  const std::string name_;
  const std::uint64_t salt_;
  std::atomic<answer> answer_ = answer::closed;
  mutable std::mutex lock_;
  std::shared_ptr<const gate_rule> rule_;
};

std::shared_ptr<const feature_gate> gate_table::gate(const std::string& name, bool is_open) {
  if (!is_plain_file_name(name))
    throw std::invalid_argument(concat({"'", name, "' cannot be a gate: ", plain_name_rule}));
  const std::lock_guard hold(lock_);
  std::shared_ptr<live_gate>& found = gates_[name];
  if (found) return found;
  found = std::make_shared<live_gate>(name);
  defaults_[name].percent = is_open ? 100 : 0;
  publish();
  return found;
}

void gate_table::set_stored(rule_map rules) {
  const std::lock_guard hold(lock_);
  if (rules == stored_) return;
  stored_ = std::move(rules);
  publish();
}

void gate_table::publish() {
  auto rules = std::make_shared<rule_map>(stored_);
  rules->insert(defaults_.begin(), defaults_.end());
  for (const auto& [name, live] : gates_) live->set({rules, &rules->at(name)});
  rules_ = std::move(rules);
}

std::shared_ptr<const gate_table::rule_map> gate_table::rules() const {
  const std::lock_guard hold(lock_);
  return rules_;
}

gate_rule gate_table::default_of(const std::string& name) const {
  const std::lock_guard hold(lock_);
  const auto found = defaults_.find(name);
  return found == defaults_.end() ? gate_rule{} : found->second;
}

}  // namespace troupe::rollouts
