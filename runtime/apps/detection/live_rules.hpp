#pragma once

#include <troupe/log.hpp>

#include <filesystem>
#include <mutex>

#include "actors/apps/detection/rules/rule_set.hpp"

namespace troupe::detection {

/// The rules of a node, which follow their file. While that is invalid, the last valid ones hold. Thread-safe.
class live_rules {
 public:
  /// `validator` may be null.
  live_rules(validator_hook* validator, logger log) : validator_(validator), log_(std::move(log)) {}

  /// Loads the file and follows it from now on. An empty path stands for the shipped rules.
  [[nodiscard]] error follow(const std::string& path);
  /// Loads the file if it has changed.
  void refresh();

  [[nodiscard]] rule_set_ptr current() const;
  [[nodiscard]] error problem() const;

 private:
  using file_stamp = std::pair<std::filesystem::file_time_type, std::uintmax_t>;

  [[nodiscard]] file_stamp stamp() const;
  void load();

  validator_hook* validator_;
  logger log_;
  // A lock, because a start and a reload must return the error of the file at once, beside the task that watches it.
  mutable std::mutex lock_;
  std::string path_;
  file_stamp loaded_;
  file_stamp seen_;
  rule_set_ptr rules_;
  error problem_;
};

}  // namespace troupe::detection
