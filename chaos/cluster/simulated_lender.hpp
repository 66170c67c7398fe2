#pragma once

#include "runtime/cluster/cluster_state.hpp"

namespace troupe::chaos {

/// The keys in the memory of a `simulated_member`. They have no limits, and get no local messages.
class simulated_lender final : public cluster::key_lender {
 public:
  [[nodiscard]] result<std::optional<cluster::lent_key>> borrow(
      const std::string& key, bool /*ignores_limit*/,
      std::function<void(cluster::lent_key)> /*later*/) override {
    return std::optional(keys_[key]);
  }
  void give_back(const std::string& key, cluster::lent_key lent, bool /*was_used*/) override {
    if (lent.state.bytes) {
      keys_.at(key) = std::move(lent);
    } else {
      keys_.erase(key);
    }
  }
  void clear() override { keys_.clear(); }
  void clear(const std::string& key) override { keys_.erase(key); }
  [[nodiscard]] bool exists(const std::string& key) override { return keys_.contains(key); }
  [[nodiscard]] bool has_state(const std::string& key) override { return keys_.contains(key); }
  [[nodiscard]] std::size_t size() override { return keys_.size(); }
  void for_each(cluster::key_slice slice, const cluster::key_visitor& visit) override {
    for (const auto& [name, key] : keys_) {
      if (cluster::stable_hash(name) % slice.count != slice.index) continue;
      visit({.name = name, .has_state = key.state.bytes.has_value(), .busy_time = key.busy_time});
    }
  }

 private:
  std::map<std::string, cluster::lent_key> keys_;
};

}  // namespace troupe::chaos
