#pragma once

#include <troupe/discovery/message_rules.hpp>
#include <troupe/published.hpp>

#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"

namespace troupe::detail {

/// The rules that another module has added to the validator. Thread-safe.
class added_rules : public std::enable_shared_from_this<added_rules> {
 public:
  void set(std::shared_ptr<const message_rules> rules);

  /// Returns the stages with a validator that applies the current rules.
  [[nodiscard]] std::shared_ptr<const worker::stage_table> extend(worker::stage_table stages) const;
  /// Keeps the request from cached results of other rules.
  void add_fingerprint(discovery_request& request) const;

 private:
  [[nodiscard]] std::shared_ptr<const message_rules> for_level(validation_level level) const;

  published<std::shared_ptr<const message_rules>> rules_;
};

}  // namespace troupe::detail
