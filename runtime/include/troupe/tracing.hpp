#pragma once

// Traces of all requests, and the root cause of failures. A program that lists `tracing_module()` links
// the target troupe::tracing. docs/guides/tracing.md is the guide.

#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/result.hpp>
#include <troupe/trace_span.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

/// The keys `tracing.*`: `settings.of<troupe::tracing_settings>().sampler = "all"`. Those that are empty or
/// "auto" are taken from the variables `OTEL_*`.
struct tracing_settings {
  std::string sampler =
      "auto";           // all, none, random, errors or adaptive; errors unless a variable is set
  double ratio = 0.01;  // of `random`
  double rate = 10;     // ordinary traces in a second, for `adaptive` and `errors`
  double error_rate = 200;  // failed traces in a second that `errors` keeps, and as many slow ones
  duration slow = std::chrono::seconds(1);
  duration wait = std::chrono::seconds(60);  // for the end of a trace
  std::uint64_t memory_bytes = std::uint64_t{32} << 20U;
  std::string endpoint = {};      // of OTLP over HTTP, without /v1/traces
  std::string protocol = "auto";  // http/protobuf or http/json
  std::string service_name = {};
  duration baseline_every = std::chrono::minutes(2);  // 0: the node keeps no baseline
  duration accept_after = std::chrono::hours(24);     // A slowdown of this age becomes normal.
};

/// A place where failures or delays begin.
struct suspect {
  std::string service;
  std::string node = {};               // empty if it is not limited to one
  std::string version = {};            // the same
  bool is_cause = false;               // It stands out from what is usual.
  std::string evidence = {};           // one sentence
  std::vector<std::string> path = {};  // the services that it spread through, beginning with itself
  double failed_requests = 0;          // that follow from it; an estimate if traces were sampled
  double slow_requests = 0;
  std::chrono::system_clock::time_point since = {};
  std::chrono::system_clock::time_point last_seen = {};
  bool has_start = false;  // Good calls came before `since`. Otherwise it may be older.
  bool is_over = false;    // Good calls came after `last_seen`.
  bool is_slower = false;  // It is a cause by its times, whether or not it also fails.
};

/// What requests have waited for on their critical paths.
struct time_spent {
  std::string where;   // "stock", "the queue of stock" or "between shop and stock"
  double ratio = 0;    // of the time of all requests
  double mean_ms = 0;  // over all requests
};

struct root_cause {
  std::string summary;                 // one sentence, which also says if no cause is known
  std::vector<suspect> suspects = {};  // in order of suspicion; causes come first
  std::uint64_t traces = 0;            // that were looked at
  std::uint64_t baseline_traces = 0;   // the healthy ones that they were compared with
  std::string comparison = {};         // a sentence on the baseline or its lack; may be empty
  std::vector<time_spent> times = {};  // the five largest

  [[nodiscard]] bool is_known() const { return !suspects.empty() && suspects.front().is_cause; }
};

/// The traces of a node: `node.find_module<troupe::tracing_handle>()`. Using it needs no library beyond
/// the runtime. The functions ask all members of a cluster, and block for 4 s at most. Thread-safe.
class tracing_handle : public interface {
 public:
  /// Where the failures and delays of this last time begin.
  [[nodiscard]] virtual root_cause find_cause(duration last) = 0;
  /// One trace as a waterfall in text. Returns `bad_input` if it is not kept.
  [[nodiscard]] virtual result<std::string> show(const trace_id& trace) = 0;
  /// The kept traces of this last time, in the JSON of OTLP.
  [[nodiscard]] virtual std::string export_json(duration last) = 0;
};

/// The module "tracing". It uses "cluster" and "store" if they are present.
[[nodiscard]] module_definition tracing_module();
/// `trace`, for <troupe/program.hpp>. It is in the target troupe::tracing_commands.
void tracing_commands(cli::command_table& program);

}  // namespace troupe
