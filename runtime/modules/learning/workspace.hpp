#pragma once

#include <troupe/pseudonyms.hpp>
#include <troupe/store.hpp>

#include "runtime/modules/learning/rows.hpp"

namespace troupe::learning {

/// The gates in the order of `learning_part`, and the one above them all.
inline constexpr std::array part_gates{
    "learning_findings", "learning_feedback", "learning_ranking",   "learning_thresholds",
    "learning_patterns", "learning_insights", "learning_retraining"};
inline constexpr const char* main_gate = "learning";

/// The time for what reads all rows of a project.
inline constexpr duration scan_timeout = std::chrono::minutes(10);

/// The projects to which a token is limited. Empty stands for all.
using project_limit = std::vector<std::string>;
[[nodiscard]] bool is_within(const project_limit& limit, std::string_view project);

/// The first page of a project's queue.
struct page_figures {
  std::vector<double> scores = {};
  std::size_t groups = 0;  // different ones
  std::size_t rules = 0;
};

/// The findings of a team as a node or a command reaches them. Thread-safe once it is filled.
struct workspace {
  durable_store database;
  learning_settings settings = {};
  address_pseudonyms pseudonyms = {};
  std::function<bool(std::string_view gate, std::string_view project)> is_gate_open = {};
  std::function<std::chrono::system_clock::time_point()> wall_time = [] {
    return std::chrono::system_clock::time_point();
  };
  // For metrics; each may be empty.
  std::function<error(const char* operation, const std::function<error()>& work)> measure = {};
  std::function<void(const char* source)> on_read = {};
  std::function<void(const page_figures&)> on_ranked = {};

  [[nodiscard]] bool is_open(learning_part part, std::string_view project) const;
  /// Returns `unavailable` with the name of the gate that is closed.
  [[nodiscard]] error check_open(learning_part part, std::string_view project) const;
  /// An empty name stands for all. It creates no database.
  [[nodiscard]] result<std::vector<project_row>> projects(const std::string& name = {},
                                                          const project_limit& limit = {}) const;
  [[nodiscard]] error timed(const char* operation, const std::function<error()>& work) const;
};

[[nodiscard]] error check_project_name(std::string_view name);
[[nodiscard]] error no_such_finding();

}  // namespace troupe::learning
