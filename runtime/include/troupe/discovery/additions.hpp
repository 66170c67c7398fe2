#pragma once

// Steps after discovery's pipeline, which add a member to the result of a group. What they make is not cached.
// docs/guides/explanations.md is the guide.

#include <troupe/discovery/request.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/finding_reporter.hpp>
#include <troupe/interface.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <string>

namespace troupe {

/// The members that a request may ask for, in the order in which they are made.
enum class addition_kind : std::uint8_t { assessment, explanation, summary };

struct result_addition {
  std::string json = {};  // an object
  std::string text = {};  // only for commands: whole lines that are safe for a terminal
};

struct addition_request {
  traffic_group_ptr original = {};  // as it was before `prepare`
  traffic_group_ptr input = {};     // as discovery has read it
  discovery_result_ptr answer = {};
  time_point deadline = {};
  std::uint64_t seed = 0;
  finding_reporter report = {};  // empty unless findings are kept
};

/// After an error, the member says `missing`, with its text.
using addition_callback = std::function<void(result<result_addition>)>;

/// Both functions are called on several threads at once.
struct addition_step {
  /// Calls back exactly once, on any thread and by the deadline. It runs on a supervised worker with a thread of its
  /// own, so it may compute or throw, but must not wait. The request is valid until it returns.
  std::function<void(const addition_request&, addition_callback)> run = {};
  /// Returns the traffic that discovery and all outputs get instead, such as a copy without secrets. It runs on the
  /// thread of the caller, and may be empty.
  std::function<traffic_group_ptr(traffic_group_ptr)> prepare = {};
};

/// What the module "discovery" offers to other modules: `node.find<addition_hook>()`.
class addition_hook : public interface {
 public:
  /// Replaces the step of this kind. Call it in the constructor of a module, or in its `add_services`. Throws
  /// std::invalid_argument for a step without `run`.
  virtual void set_addition(addition_kind kind, addition_step step) = 0;
};

/// Returns a finding with the location, port and time of a group. It has the server as its target if the group
/// has only one.
[[nodiscard]] finding finding_in(const traffic_group& group, std::string origin, std::string rule);

}  // namespace troupe
