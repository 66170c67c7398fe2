#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>

namespace troupe {

struct call_receipt;
namespace detail {
struct chosen_models;
}  // namespace detail

/// Decides which requests are served first if the node cannot serve all of them.
enum class request_priority : std::uint8_t { background, normal, urgent };

[[nodiscard]] std::string_view to_string(request_priority priority) noexcept;

/// What a caller accepts if the complete result is not ready in time.
enum class fallback : std::uint8_t {
  none,
  cached,   // an earlier result for the same request, possibly stale; labelled with its age
  fast,     // the result of quality_mode::fast
  partial,  // the results of those stages that have finished
};

[[nodiscard]] std::string_view to_string(fallback kind) noexcept;

/// Fallbacks in the order in which they are tried; `none` is skipped. If all fail, the caller gets
/// the error.
using fallback_order = std::array<fallback, 3>;

/// A request to analyse one traffic group within a deadline. It gets exactly one response.
struct discovery_request {
  request_id id;   // 0: the node generates one
  trace_id trace;  // none: the node generates one
  traffic_group_ptr input;
  quality_mode mode = quality_mode::balanced;
  validation_level level = validation_level::standard;
  // Time that is left until the deadline. Every hop converts it to a deadline on its own clock.
  duration budget = std::chrono::milliseconds(100);
  std::uint64_t seed = 0;  // equal input, seed and model versions give equal results
  bool use_cache = true;
  client_id client;  // the client whose rate limit applies
  request_priority priority = request_priority::normal;
  fallback_order fallbacks{fallback::cached, fallback::fast, fallback::partial};
  // Requested stages; stages that they depend on run as well. Empty means all stages.
  std::vector<stage_id> only_stages;
  // For the interceptors of the stages, see `call_attributes`.
  std::string caller = {};
  std::string routing_key = {};
  // In a node with `models_module`: the versions that must answer, such as "classifier=2.0, grammar=best"
  // or "best", and where those that do are written in the same form. See docs/guides/rollouts.md.
  std::string version = {};
  bool pins_as_guest = false;  // as in `call_attributes`
  std::shared_ptr<call_receipt> receipt = {};
  std::shared_ptr<const detail::chosen_models> models = {};  // The node sets it.
  // What is added to the result in the time that is left, see docs/guides/explanations.md. The last two need
  // `assessment_module`, and overwrite the secrets in a copy of the input before it is analysed.
  bool explain = false;
  bool assess = false;
  bool summary = false;
};

/// What happened to one stage of a request's plan.
struct stage_report {
  enum class outcome : std::uint8_t {
    done,       // completed
    cut_short,  // stopped early: its result is the best so far
    skipped,    // not in the plan, or too expensive for the time that was left
    failed,     // returned an error
    late,       // still had no result at the deadline
  };

  stage_id stage = stage_id::statistics;
  outcome state = outcome::skipped;
  std::string reason;   // empty if the outcome is `done`
  duration started{0};  // from the acceptance of the request
  duration elapsed{0};
  duration predicted{0};  // cost that was predicted beforehand, 95th percentile
  bool expected = true;   // whether the stage was predicted to fit when the request began
  bool wanted = true;     // false: skipped because the request did not ask for it

  friend bool operator==(const stage_report&, const stage_report&) = default;
};

[[nodiscard]] std::string_view to_string(stage_report::outcome state) noexcept;

/// The response to a discovery request. If it is partial, `stages` says what is missing and why.
struct discovery_result {
  request_id id;
  trace_id trace;
  content_hash input;  // hash_of(group)
  std::string group;   // name of the group
  quality_mode mode = quality_mode::balanced;
  findings found;
  std::vector<stage_report> stages;  // one for each stage in all_stages, in that order
  duration budget{0};
  duration elapsed{0};   // from acceptance to response
  bool in_time = true;   // elapsed <= budget
  bool partial = false;  // some stage of the plan has no complete result
  bool from_cache = false;
  duration age{0};                          // age of a result from the cache
  fallback fallback_used = fallback::none;  // the fallback that replaced the complete result
  std::string fallback_why;                 // empty without a fallback
  double confidence = 0;                    // 0..1, for the whole result (see confidence_of)
  // JSON objects as in the response of /v1/discover; empty unless the request has asked for them.
  // What could not be made has the member "missing" with the reason.
  std::string explanation = {};
  std::string assessment = {};
  std::string summary = {};
};

/// Results do not change and can be shared between threads.
using discovery_result_ptr = std::shared_ptr<const discovery_result>;

/// Hashes the work of running `stages` on `input` in this mode and level: equal work has equal
/// hashes. Returns the empty hash if there is no input.
[[nodiscard]] content_hash work_hash(const content_hash& input, quality_mode mode,
                                     validation_level level,
                                     std::span<const stage_id> stages) noexcept;

}  // namespace troupe
