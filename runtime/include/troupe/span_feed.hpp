#pragma once

// The spans of a node, for a module that exports or analyses them. docs/guides/tracing.md is the guide.
//
//   feed_ = troupe::open_span_feed(node.parts);           // in the constructor of the module
//   feed_->set_sampling({troupe::sampler_kind::all});     // unless the module "tracing" does
//   feed_->take([&](const troupe::ended_span& span) { send(span); });  // in the tick of a keeper

#include <troupe/interface.hpp>
#include <troupe/trace_span.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

struct module_parts;

/// The values of `tracing.sampler`.
enum class sampler_kind : std::uint8_t { none, all, random, adaptive, errors };

struct sampling_rules {
  sampler_kind kind = sampler_kind::none;
  double ratio = 1;            // of `random`
  double rate = 10;            // traces in a second, of `adaptive` and `errors`
  bool follows_parent = true;  // from another system; `all` never does
};

/// The numbers are those of OTLP.
enum class span_kind : std::uint8_t { internal = 1, server, client, producer, consumer };

enum class span_role : std::uint8_t {
  other,
  call,     // of a service or a stage; what its children do not cover is time in the queue
  attempt,  // of one worker at a call
  hop       // an attempt at another node
};

/// Who has begun the parent of a span.
enum class parent_place : std::uint8_t { none, node, member, foreign };

struct span_attribute {
  std::string key;
  span_value value;

  friend bool operator==(const span_attribute&, const span_attribute&) = default;
};

struct span_event {
  std::string name;
  duration offset{0};  // from the start of the span
  std::vector<span_attribute> attributes = {};
};

/// What many spans have in common.
struct span_operation {
  std::uint32_t number = 0;  // A feed counts from 0, in the order in which `take` first shows them.
  std::string name = {};
  span_kind kind = span_kind::internal;
  span_role role = span_role::other;
  std::string service = {};  // that does the work; empty for that of the parent
  std::string version = {};  // of the service
  std::string peer = {};     // the node that a hop goes to
  std::vector<span_attribute> attributes = {};
};

/// What one span adds to its operation.
struct span_details {
  std::string name = {};   // in place of the operation's
  std::string error = {};  // in place of the name of the code
  std::string trace_state = {};
  std::vector<span_attribute> attributes = {};
  std::vector<span_event> events = {};
  std::uint32_t dropped_attributes = 0;
  std::uint32_t dropped_events = 0;
};

/// A copy of what the node has recorded.
struct ended_span {
  // Its position has the id of the span. With the sampler `errors`, a span that is not `is_sampled` is
  // of interest only if its trace fails or is slow.
  trace_id trace = {};
  std::uint64_t parent = 0;
  parent_place parent_at = parent_place::none;
  const span_operation* operation = nullptr;         // It lives as long as the feed.
  std::shared_ptr<const span_details> details = {};  // may be null
  time_point start = {};                             // by `module_context::now`
  time_point end = {};
  duration queued{0};
  errc code = errc::none;
  std::uint16_t status = 0;  // of HTTP
  std::uint8_t attempt = 0;  // counts from 1
  bool is_hedge = false;
  bool has_reply = false;  // of a hop
};

/// A trace that is kept because it failed or was slow.
struct kept_trace {
  trace_id id;
  float probability = 1;
};

/// One reader of a node's spans. Each feed gets all of them, and no request waits for it. It may outlive the node.
/// `take` and `offer_exemplar` are for one thread at a time; the others are thread-safe.
class span_feed : public interface {
 public:
  /// `node.name`, or the name that the node has in a simulation.
  [[nodiscard]] virtual std::string node_name() const = 0;
  /// A node has one sampler, so the last call counts. It records nothing before the first one.
  virtual void set_sampling(const sampling_rules& rules) = 0;
  /// Calls `visit` with each span that has ended since the last call. If it throws, the rest is lost.
  virtual void take(const std::function<void(const ended_span&)>& visit) = 0;
  /// The spans that did not fit into `max_bytes` before they were taken.
  [[nodiscard]] virtual std::uint64_t dropped() const noexcept = 0;

  /// Lets the node's histograms link to a span that can be looked up. `operation` is its number, and `end` the
  /// time since 1970. Throws std::out_of_range for a number that `take` has not shown.
  virtual void offer_exemplar(std::uint32_t operation, const trace_id& trace, duration elapsed,
                              duration end) = 0;

  // For the one module of a node that completes the sampler `errors`. Up to 10,000 traces wait in each direction.

  /// Asks the other members of the cluster to keep their spans of these traces.
  virtual void announce_kept(const std::vector<kept_trace>& traces) = 0;
  /// What they have announced since the last call.
  [[nodiscard]] virtual std::vector<kept_trace> take_announced() = 0;
};

struct span_feed_options {
  std::size_t max_bytes = std::size_t{4} << 20U;  // of the spans that wait for `take`
  // A simulation calls it before it records spans or sends announcements. A module that takes its spans here needs no
  // actor, so a seed gives the same run with and without it. It must record no span, and may be called after the
  // module has ended.
  std::function<void()> on_simulated_step = {};
};

/// For the constructor of a module. Throws std::invalid_argument if `parts` are not those of a node.
[[nodiscard]] std::unique_ptr<span_feed> open_span_feed(const module_parts& parts,
                                                        span_feed_options options = {});

}  // namespace troupe
