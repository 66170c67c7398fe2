#include "runtime/modules/rollouts/gate_table.hpp"

#include <troupe/support/text.hpp>

#include <atomic>
#include <mutex>
#include <stdexcept>

#include "actors/modules/rollouts/step_recorder.hpp"
#include "messages/versions.hpp"

namespace troupe::rollouts {

class gate_table::live_gate final : public feature_gate {
 public:
  explicit live_gate(std::string name) : name_(std::move(name)), salt_(salt_of_gate(name_)) {}

  // What is replaced is destroyed after the lock was released.
  void set(std::shared_ptr<const gate_rule> rule) {
    std::unique_ptr<step_recorder> ended;
    const std::lock_guard hold(lock_);
    rule_.swap(rule);
    const bool is_open_for_all = !rule_->is_off && rule_->percent == 100;
    answer_ = !rule_->is_same_for_all() ? answer::depends
              : is_open_for_all         ? answer::open
                                        : answer::closed;
    const bool goes_on =
        recorder_ && rule_->is_opening() && recorder_->tally().rollout == rule_->opening->id;
    if (goes_on && recorder_->tally().step == rule_->opening->step) return;
    ended = std::move(recorder_);
    if (!rule_->is_opening()) return;
    recorder_ = std::make_unique<step_recorder>(*rule_->opening, 0,
                                                goes_on ? ended->slow() : duration{0}, closed_side);
  }

  void set_rank(std::pair<std::uint32_t, std::uint32_t> rank_of_nodes) {
    const std::lock_guard hold(lock_);
    rank_of_nodes_ = rank_of_nodes;
  }

  [[nodiscard]] step_tally tally() const {
    const std::lock_guard hold(lock_);
    return recorder_ ? recorder_->tally() : step_tally{};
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

  // Only a side that was drawn is evidence: not that of a listed tenant, nor one of an earlier step.
  void report(std::string_view tenant, std::string_view key,
              const gate_outcome& outcome) const override {
    const std::string_view unit = key.empty() ? tenant : key;
    if (answer_.load(std::memory_order_relaxed) != answer::depends || unit.empty()) return;
    const std::lock_guard hold(lock_);
    if (!recorder_) return;
    const gate_rule::decision side = rule_->decide(salt_, tenant, key);
    if (side.by != gate_rule::cause::share || side.is_open != outcome.was_open) return;
    recorder_->set_rank(rank_of_nodes_.first, rank_of_nodes_.second);
    if (const std::uint64_t serial = recorder_->assign({unit}, {}).serial; serial != 0)
      recorder_->finish(serial, {outcome.has_failed, outcome.elapsed});
  }

 private:
  enum class answer : std::uint8_t { closed, open, depends };

  const std::string name_;
  const std::uint64_t salt_;
  std::atomic<answer> answer_ = answer::closed;
  // No worker owns the rest, because `is_open` and `report` are on the path of each call of the program.
  mutable std::mutex lock_;
  std::shared_ptr<const gate_rule> rule_;
  std::unique_ptr<step_recorder> recorder_;  // null unless it opens in steps
  std::pair<std::uint32_t, std::uint32_t> rank_of_nodes_ = {0, 1};
};

void gate_table::contents::apply() {
  auto next = std::make_shared<gate_map>(*stored);
  for (auto& [name, rule] : *next) {
    if (rule.is_opening() && objections.contains(rule.opening->id)) rule.percent = 0;
  }
  next->insert(defaults.begin(), defaults.end());
  for (const auto& [name, live] : gates) live->set({next, &next->at(name)});
  rules = std::move(next);
}

std::shared_ptr<const feature_gate> gate_table::gate(const std::string& name, bool is_open) {
  if (!is_plain_file_name(name))
    throw std::invalid_argument(concat({"'", name, "' cannot be a gate: ", plain_name_rule}));
  if (!contents_.get()->gates.contains(name)) {
    contents_.update([&](contents& next) {
      if (!next.gates.try_emplace(name, std::make_shared<live_gate>(name)).second) return;
      next.defaults[name].percent = is_open ? 100 : 0;
      next.apply();
    });
  }
  return contents_.get()->gates.at(name);
}

void gate_table::set_stored(const std::shared_ptr<const gate_map>& rules) {
  if (rules == contents_.get()->stored) return;
  contents_.update([&](contents& next) {
    next.stored = rules;
    next.apply();
  });
}

void gate_table::watch_openings(
    const std::function<std::string(const rollout_options&)>& trouble_of,
    std::pair<std::uint32_t, std::uint32_t> rank_of_nodes) {
  const published<contents>::version current = contents_.get();
  for (const auto& [name, live] : current->gates) live->set_rank(rank_of_nodes);
  std::map<std::uint64_t, std::string> objections;
  for (const auto& [name, seen] : openings()) {
    std::string reason = seen.objection.empty() ? seen.tally.alarm : seen.objection;
    if (reason.empty()) reason = trouble_of(seen.stored->opening->options);
    if (!reason.empty()) objections.emplace(seen.stored->opening->id, std::move(reason));
  }
  if (objections == current->objections) return;
  contents_.update([&](contents& next) {
    next.objections = objections;
    next.apply();
  });
}

gate_rule gate_table::default_of(const std::string& name) const {
  const published<contents>::version current = contents_.get();
  const auto found = current->defaults.find(name);
  return found == current->defaults.end() ? gate_rule{} : found->second;
}

std::map<std::string, gate_table::seen_opening> gate_table::openings() const {
  const published<contents>::version current = contents_.get();
  std::map<std::string, seen_opening> out;
  for (const auto& [name, rule] : *current->stored) {
    if (!rule.is_opening()) continue;
    seen_opening& seen = out[name] = {{current->stored, &rule}, rule.opening->empty_tally(), {}};
    if (const auto live = current->gates.find(name); live != current->gates.end())
      seen.tally.add(live->second->tally());
    if (const auto found = current->objections.find(rule.opening->id);
        found != current->objections.end())
      seen.objection = found->second;
  }
  return out;
}

}  // namespace troupe::rollouts
