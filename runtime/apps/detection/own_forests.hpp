#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/store.hpp>

#include <mutex>

#include "actors/apps/detection/models/forest_learner.hpp"

namespace troupe::detection {

/// The latest forest that each input of a node has fitted. They are kept in the store, so that a restart
/// or a partition's next owner goes on from them. Thread-safe.
class own_forests {
 public:
  static constexpr const char* table = "detection_forests";
  [[nodiscard]] static std::vector<migration> migrations();

  /// `store` may be null.
  own_forests(const durable_store* store, std::string node, logger log)
      : store_(store), node_(std::move(node)), log_(std::move(log)) {}

  /// Reads the store, so it blocks. The learner does not, and must not outlive this object.
  [[nodiscard]] forest_learner learner_for(const std::string& input);
  /// Writes the new forests. What the store does not take waits for the next call.
  void save();

  /// Returns null before the first fit.
  [[nodiscard]] forest_ptr latest(const std::string& input) const;
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct input_state {
    forest_ptr latest = {};
    forest_ptr saved = {};
    std::string problem = {};  // until the next forest is saved
  };

  [[nodiscard]] std::string key_of(const std::string& input) const;
  [[nodiscard]] result<forest_ptr> read(const std::string& input) const;
  [[nodiscard]] error write(const std::string& input, const flow_forest& forest) const;
  [[nodiscard]] std::map<std::string, input_state> snapshot() const;

  const durable_store* store_;
  std::string node_;
  logger log_;
  // A lock, because forests are fitted on the threads of NetFlow and Kafka, which are no workers.
  mutable std::mutex lock_;
  std::map<std::string, input_state> inputs_;
};

}  // namespace troupe::detection
