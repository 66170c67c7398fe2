#pragma once

#include <troupe/learning.hpp>
#include <troupe/sql.hpp>

#include "runtime/modules/learning/retraining/training_set.hpp"

namespace troupe::retraining {

inline constexpr std::size_t max_training_bytes = std::size_t{64} << 20U;

struct example_query {
  const std::string& model;
  const model_trainer& trainer;
  const learning_handle& gates;
  const example_ids& seen;  // They stay usable behind a closed gate, which takes no feedback back.
  std::size_t max_examples;
};

struct stored_examples {
  std::vector<judged_example> usable = {};
  example_ids present = {};  // also those beyond the limits or behind a closed gate
  std::size_t left_out = 0;  // unreadable, or beyond the limits
  bool has_open_project = false;
};

/// Reads the examples of the findings that have a label now. There is no other copy of them, so what was
/// taken back, erased or expired is missing. Throws what the connection throws.
[[nodiscard]] stored_examples read_examples(store::sql_connection& snapshot,
                                            const example_query& query);

}  // namespace troupe::retraining
