#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/linearizability.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::chaos {

/// What happened to one request, as its client saw it.
struct request_record {
  std::uint64_t number = 0;  // from 1, in the order of the intended times
  std::uint32_t node = 0;    // the client's node
  std::size_t content_index = 0;
  time_point intended;
  time_point sent;  // later than `intended` only if a live client was held up
  time_point deadline;
  time_point answered;
  std::uint32_t answer_count = 0;
  errc code = errc::none;
  bool impatient = false;       // a fault has shortened its deadline
  bool poisoned = false;        // a fault has marked it, see `request_poison`
  bool excused = false;         // the workload says that it may fail
  bool fresh = false;           // accepts no cached answer
  bool strict = false;          // accepts no fallback
  bool claims_in_time = false;  // the answer says that it is in time
  bool partial = false;
  bool quarantined = false;  // a router rejected the content as poisonous
  bool cached = false;
  bool varied = false;  // asks for other work than most requests
  bool fallback_used = false;
  bool last_resort = false;  // the fallback is a cached answer, which may have expired
  duration age{0};           // for cached answers: the age that the answer reports
  std::uint8_t mode = 0;     // requests about one content share their answer if this is equal
  // What in the answer does not belong to this request. Empty if everything does.
  std::string mismatch;

  /// Whether there is one answer, complete or partial, that belongs to this request and arrived by
  /// its deadline.
  [[nodiscard]] bool good() const {
    return answer_count == 1 && code == errc::none && mismatch.empty() && answered <= deadline;
  }
  [[nodiscard]] duration latency() const { return answered - intended; }
};

/// An event that is not a request.
struct event_record {
  enum class event_kind : std::uint8_t {
    fault,  // a fault had an effect; text: its name
    fault_on,
    fault_off,
    started,  // an incarnation of an actor
    start_failed,
    ended,    // text: the reason
    gave_up,  // a supervisor
    node_up,
    node_stopping,
    node_down,   // text: the reason
    poisoned,    // text: the worker
    breaker,     // text: its new state
    load,        // of a node; text: overloaded or at ease
    warmed,      // a node's cache at its start; incarnation: number of entries
    invalidated  // all cached answers of a node
  };

  event_kind kind = event_kind::fault;
  time_point time = {};
  std::uint32_t node = 0;
  std::string path = {};
  std::string text = {};
  std::uint64_t incarnation = 0;  // of the actor or node, or a count
  bool orderly = false;           // an expected end
  std::uint64_t request = 0;      // the request whose message caused it; 0 means none
  time_point node_time = {};      // on the node's clock
  // Start number of the node. Actors of an earlier start may outlive it for a moment.
  std::uint64_t node_start = 0;
};

[[nodiscard]] std::string_view to_string(event_record::event_kind kind) noexcept;

/// One violation of an invariant.
struct violation {
  std::string invariant;
  std::string text;
  std::uint64_t request = 0;  // number of the request; 0 means none in particular

  friend bool operator==(const violation&, const violation&) = default;
};

/// One step of a traced request.
struct trace_record {
  time_point time;
  std::string target;  // fault_target::text()
  std::string kind;    // kind of message
};

/// What became of one item, see `workload_ledger`.
struct item_record {
  bool accepted = false;
  bool excused = false;
  std::uint32_t effects = 0;
  std::optional<std::string> dead_letter = {};  // its reason
};

/// One request for /health/ready.
struct readiness_record {
  std::uint32_t node = 0;
  time_point time;     // when it was sent
  bool ready = false;  // The status 200 came within a second.
};

struct modelled_history {
  sequential_model model;
  std::shared_ptr<call_history> calls;
};

/// Everything that a run records for its evaluation.
struct run_history {
  std::vector<request_record> requests;
  std::vector<event_record> events;
  std::vector<trace_record> trace;           // of one request, if it was traced
  double probes_lost = 0;                    // breaker probes whose outcome was never reported
  std::vector<std::string> unexpected_ends;  // processes that ended, but were not stopped
  std::vector<violation> violations;         // that operators and clients have noticed at once
  std::uint64_t other_requests = 0;          // that the nodes count, and are not among `requests`
  std::uint64_t dropped_events = 0;          // fault events beyond `max_events`, only counted
  // How often something has happened that an invariant of the workload forbids, by its name.
  std::map<std::string, std::uint64_t> breaches;
  std::map<std::string, item_record> items;
  std::vector<readiness_record> readiness;   // in the order of their times
  std::map<std::string, duration> lateness;  // by work: from its deadline to its latest beginning
  std::vector<modelled_history> call_histories;
  std::uint64_t current_request = 0;  // whose response the workload is looking at; 0 means none

  /// Message faults may fire hundreds of thousands of times. All other events are always kept.
  static constexpr std::size_t max_events = 200'000;

  /// Approximate heap memory of the history. In a live run it must not be attributed to the nodes
  /// in the same process.
  [[nodiscard]] std::uint64_t bytes() const;

  void add(event_record event) {
    if (event.kind == event_record::event_kind::fault && events.size() >= max_events) {
      ++dropped_events;
      return;
    }
    events.push_back(std::move(event));
  }
};

}  // namespace troupe::chaos
