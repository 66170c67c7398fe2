#include "runtime/apps/detection/live_rules.hpp"

#include "actors/apps/detection/rules/rule_file.hpp"

namespace troupe::detection {

error live_rules::follow(const std::string& path) {
  const std::lock_guard hold(lock_);
  path_ = path;
  load();
  return problem_;
}

// The file must look the same twice, because half of one that is being written may be valid.
void live_rules::refresh() {
  const std::lock_guard hold(lock_);
  const file_stamp now = stamp();
  if (std::exchange(seen_, now) == now && now != loaded_) load();
}

live_rules::file_stamp live_rules::stamp() const {
  std::error_code absent;  // That gives a stamp of its own, and `load` reports it.
  return {std::filesystem::last_write_time(path_, absent),
          std::filesystem::file_size(path_, absent)};
}

void live_rules::load() {
  loaded_ = stamp();
  const result<rule_set_ptr> rules = load_rules(path_);
  problem_ = rules ? error{} : rules.error();
  if (!rules) return log_.error("rules_rejected", {{"reason", problem_.text}});
  rules_ = *rules;
  for (const std::string& warning : rules_->warnings)
    log_.warn("rule_doubted", {{"reason", warning}});
  if (validator_ != nullptr) validator_->set_message_rules(message_rules_of(rules_));
  log_.info("rules_loaded", {{"rules", std::to_string(rules_->rules.size())}});
}

rule_set_ptr live_rules::current() const {
  const std::lock_guard hold(lock_);
  return rules_;
}

error live_rules::problem() const {
  const std::lock_guard hold(lock_);
  return problem_;
}

}  // namespace troupe::detection
