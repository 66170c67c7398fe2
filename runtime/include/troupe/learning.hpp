#pragma once

// Findings that are kept, judged by people, and ranked by what these have said. A program that lists
// `learning_module()` links the target troupe::learning. docs/guides/learning.md is the guide.
//
//   settings.of<troupe::learning_settings>().enabled = true;
//   troupe::node node(settings, {troupe::learning_module(), troupe::jobs_module(), troupe::store_module()});
//   auto& learning = node.find_module<troupe::learning_handle>();
//   troupe::error problem = learning.report({.rule = "double_booking", .summary = "Seat 4 was sold twice"});

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/result.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

struct options;

/// The name of a project is 1 to 64 letters, digits and _-./
[[nodiscard]] constexpr bool is_project_name(std::string_view name) noexcept {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
  return !name.empty() && name.size() <= 64 &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

/// The keys `learning.*`.
struct learning_settings {
  bool enabled = false;             // whether the node keeps the findings that are reported to it
  std::string project = "default";  // of findings that name none
  std::uint32_t max_backlog = 10'000;      // different findings that wait for the store
  std::uint32_t max_findings = 1'000'000;  // of one project
  std::uint32_t archive_days = 365;        // without a repeat or a judgement
  // The assumptions behind cost and time saved.
  double minutes_per_finding = 5;
  double minutes_per_repeat = 0.5;
  double minutes_per_fix = 30;
  std::uint32_t max_repeats = 50;
  std::map<std::string, std::string> reading = {};  // what to read, by rule or category
  // The quota that all guests of a store have together, see `finding::is_from_guest`.
  std::uint32_t max_guest_projects = 100;
  std::uint32_t max_guest_findings = 100'000;
};

enum class finding_severity : std::uint8_t { info, low, medium, high, critical };

/// What a model needs to learn from a finding once it is judged.
struct training_example {
  std::string model;  // its name in the registry
  std::string bytes;  // in a format of that model; up to 256 KiB
};

/// Something that a person should look at. Names are cut at 256 bytes and other texts at 2,048. A repeat
/// adds its `count` to the stored finding; docs/guides/ranking.md says what a repeat is.
struct finding {
  std::string project = {};  // Empty is `learning.project`.
  std::string origin = {};   // the module or tool that has found it, such as "detection"
  std::string rule;          // the kind of finding, by which precision is learned
  std::string category = {};
  finding_severity severity = finding_severity::medium;
  std::optional<double> confidence = {};  // 0 to 1
  std::string summary = {};
  std::string source = {};    // an address, without port
  std::string target = {};    // likewise
  std::uint16_t port = 0;     // of the target; 0 if there is none
  std::string location = {};  // a file, a field of a format, a metric
  std::string identity = {};  // a fingerprint of the tool's own, which is not shown
  std::string help = {};      // what to read about the rule
  std::string details = {};
  std::int64_t time_ms = 0;  // since 1970; 0 is now
  std::int64_t count = 1;
  std::optional<training_example> example = {};  // The first one of a finding is kept.
  bool is_from_guest = false;  // A viewer, or a caller without a token, has sent the input.
};

enum class feedback_verdict : std::uint8_t { right, wrong, duplicate, not_worth_it };

/// What one person says about one finding. It replaces what that person has said about it before.
struct finding_feedback {
  std::int64_t finding_id = 0;
  std::string user;  // 1 to 200 bytes
  feedback_verdict verdict = feedback_verdict::right;
  std::string corrected_name = {};   // of the protocol or the threat; up to 200 bytes
  std::string corrected_field = {};  // such as "field_3=length"; up to 200 bytes
  std::string comment = {};          // up to 2,000 bytes
  std::int64_t time_ms = 0;          // since 1970; 0 is now. Of two, the later one counts.
};

struct listed_finding {
  std::int64_t id = 0;
  finding content;  // without its example; `time_ms` is that of the last repeat
  double score = 0;
  std::string reason = {};  // for its position
};

/// Each has the gate `learning_<part>`, whose tenants are the projects. The gate `learning` closes all.
enum class learning_part : std::uint8_t {
  findings,
  feedback,
  ranking,
  thresholds,
  patterns,
  insights,
  retraining
};

/// `node.find_module<troupe::learning_handle>()`. Using it needs no library beyond the runtime. Thread-safe.
class learning_handle : public interface {
 public:
  // These never block.

  /// Whether `report` keeps anything. Ask before building a finding.
  [[nodiscard]] virtual bool is_enabled() const noexcept = 0;
  /// Whether the gates are open. An empty project is `learning.project`.
  [[nodiscard]] virtual bool is_open(learning_part part, std::string_view project) const = 0;
  /// Queues the finding for the store, where it arrives within about a second. Does nothing unless keeping
  /// is enabled and the gates are open. Returns `bad_input` for an invalid finding and `overloaded` if the
  /// backlog is full; both are counted in the metrics.
  [[nodiscard]] virtual error report(finding found) = 0;

  // These block like the functions of the store, and return `unavailable` if it is down or a gate is closed.

  /// Once it has returned without an error, all findings that were reported before are durable.
  [[nodiscard]] virtual error flush() = 0;
  /// The first `limit` findings that wait for a judgement, in ranked order.
  [[nodiscard]] virtual result<std::vector<listed_finding>> queue(const std::string& project,
                                                                  std::size_t limit) = 0;
  /// These return `bad_input` if there is no such finding, or if a text is too long.
  [[nodiscard]] virtual error give_feedback(const finding_feedback& feedback) = 0;
  [[nodiscard]] virtual error retract_feedback(std::int64_t finding_id,
                                               const std::string& user) = 0;

  /// Returns `too_large` if the store had no room for a new finding of a guest in this project when the node
  /// last looked. An empty project is `learning.project`. Never blocks.
  [[nodiscard]] virtual error check_guest_quota(std::string_view /*project*/) const { return {}; }
};

/// The module "learning". It needs "store" and "jobs", and uses "rollouts" for its gates and "alerts" for its
/// weekly report. It opens no SQLite file before one exists or a finding is kept.
[[nodiscard]] module_definition learning_module();
/// `findings`, `feedback` and `insights` for <troupe/program.hpp>, in the target troupe::learning_commands.
void learning_commands(cli::command_table& program);
/// For commands without a node, in the same target: stores findings, also if `learning.enabled` is false.
/// Blocks. Returns `unavailable` if a gate is closed.
[[nodiscard]] error keep_findings(const options& settings, const std::vector<finding>& findings);

}  // namespace troupe
