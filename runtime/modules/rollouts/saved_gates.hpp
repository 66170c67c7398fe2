#pragma once

#include <troupe/log.hpp>

#include <filesystem>
#include <optional>

#include "actors/modules/rollouts/gate_rule.hpp"

namespace troupe::rollouts {

/// Keeps the gates that a node has last read in a file, so that a start while the store is down opens none that an operator
/// has closed. The file is JSON with the `format` 1, and exists only while the store has a gate. A gate that opens in
/// steps is kept at its present share. Failures are logged. Not thread-safe.
class saved_gates {
 public:
  /// Reads the file. With an empty path, nothing outlasts this object.
  saved_gates(std::filesystem::path file, logger log);

  [[nodiscard]] gate_map rules() const { return in_file_.value_or(gate_map{}); }
  /// It writes only if the file has other rules.
  void set(gate_map rules);

 private:
  void read();

  const std::filesystem::path file_;
  const logger log_;
  std::optional<gate_map> in_file_ = gate_map{};  // `nullopt` after a failure
};

}  // namespace troupe::rollouts
