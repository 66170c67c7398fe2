#pragma once

#include <troupe/error.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "chaos/engine/scenario/scenario.hpp"

// A program as data. The operations of a load form a tree, so each request is finite, while its services may form cycles.

namespace troupe::chaos::programs {

enum class service_kind : std::uint8_t {
  plain,
  coroutine,
  blocking,
  isolated,
  batched,
  streaming,
  keyed,
  stored,
  singleton,
  remote,
  local  // keys of one node
};
inline constexpr std::array service_kind_names{"plain",     "coroutine", "blocking", "isolated",
                                               "batched",   "streaming", "keyed",    "stored",
                                               "singleton", "remote",    "local"};

[[nodiscard]] constexpr bool has_keys(service_kind kind) {
  return kind == service_kind::keyed || kind == service_kind::stored || kind == service_kind::local;
}

struct service_plan {
  service_kind kind = service_kind::plain;
  // By their names in option_table.cpp. They also hold for the calls, topics and pipelines that lead to the service.
  std::map<std::string, double> options = {};
};

/// How an operation is reached: by a caller, or by its parent.
enum class route : std::uint8_t { call, await, send, timer, publish, feed };
inline constexpr std::array route_names{"call", "await", "send", "timer", "publish", "feed"};

/// What a handler does for one kind of request. It sleeps, awaits children and passes their errors on, computes, and then
/// starts its other children.
struct operation {
  std::size_t service = 0;
  route via = route::call;
  std::uint32_t count = 1;  // for each request of the parent
  duration delay{0};        // of its timer
  duration sleep{0};
  duration cost{0};
  bool erases = false;  // Each request has a key of its own, which it erases.
  std::vector<std::size_t> children = {};
};

/// A steady load of innocent calls, far below the capacity.
struct load_plan {
  std::size_t root = 0;
  double rate = 0;
  std::uint32_t keys = 1;
  bool retries = false;  // once, with an idempotency key
};

enum class trouble_kind : std::uint8_t {
  // A further caller of `root`, with keys of its own.
  burst,     // `amount` calls at once
  noisy,     // `amount` calls a second
  gives_up,  // the same without a deadline, but cancelled after a second
  refused,   // The handler of `target` responds to its requests with `bad_input`.
  invalid,   // The validator of that service rejects them.
  throws,    // The handler throws for them while the trouble lasts.
  fails,     // It returns `code` for them while the trouble lasts.
  // Of the service of `target`, for all callers.
  outage,    // It returns `code`.
  bad_node,  // It does so on one node.
  slow,      // Each request takes `amount` milliseconds more.
  rollout,   // of an equal version
  // Of the nodes.
  sessions,  // `amount` services are added, called and removed.
  fault,     // of the engine
  deploy
};
inline constexpr std::array trouble_kind_names{
    "burst",  "noisy",    "gives_up", "refused", "invalid",  "throws", "fails",
    "outage", "bad_node", "slow",     "rollout", "sessions", "fault",  "deploy"};

/// What the smaller of two releases lacks.
enum class release_change : std::uint8_t {
  service,      // that of `target`
  options,      // all of that service
  background,   // its outbox and timers, and their use
  request_kind  // the new form of the requests of `target`
};
inline constexpr std::array release_change_names{"service", "options", "background",
                                                 "request_kind"};

struct trouble_plan {
  trouble_kind kind = trouble_kind::burst;
  duration from{0};
  duration lasts{0};
  std::size_t root = 0;
  std::size_t target = 0;  // an operation of that tree
  std::uint32_t amount = 0;
  std::uint32_t keys = 1;
  errc code = errc::unavailable;
  fault_plan fault = {};
  release_change change = release_change::options;
  bool adds = true;         // The deploy goes from the smaller release to the larger.
  bool rolls_back = false;  // at the end of `lasts`

  [[nodiscard]] bool is_caller() const noexcept { return kind <= trouble_kind::fails; }
  [[nodiscard]] bool has_target() const noexcept {
    return (kind >= trouble_kind::refused && kind <= trouble_kind::rollout) ||
           kind == trouble_kind::deploy;
  }
};

/// What an actor does for one message.
enum class action : std::uint8_t {
  nothing,
  sleep,
  remind,  // It sends to its own handle.
  refuse,  // with `bad_input`
  crash,   // It throws.
  // Only for keys:
  forward,  // two messages to another key
  ask,      // It sends to another key, and then awaits a call of it.
  pace,     // It awaits `send_when_ready`.
  timer,
  erase,
  spawn,  // It watches a new key, which reports to the handle in its message and ends.
  stash   // Without `save`, a new key keeps the reply to a call until its next message.
};
inline constexpr std::array action_names{"nothing", "sleep", "remind", "refuse", "crash", "forward",
                                         "ask",     "pace",  "timer",  "erase",  "spawn", "stash"};

/// A class with several `requests`, beside the other services. Each second, a node sends to one of its actors and reads it.
struct actor_plan {
  service_plan service = {};
  bool saves = false;
  std::uint32_t keys = 1;
  std::uint32_t burst = 1;  // messages at once, in one of these seconds
  std::vector<action> actions = {};
  bool has_caf_actor = false;  // of `add_actor`, on each node. It gets as many messages.

  [[nodiscard]] bool has(action wanted) const { return std::ranges::count(actions, wanted) > 0; }
  /// Whether each node has actors of its own.
  [[nodiscard]] bool is_local() const noexcept {
    return service.kind == service_kind::plain || service.kind == service_kind::local;
  }
};

/// What a member of a family does for one message.
enum class life_action : std::uint8_t {
  nothing,
  sleep,
  spawn,   // a child
  adopt,   // a child that it monitors
  forget,  // a child that it monitors, unwatches and stops
  link,    // to an actor without a parent
  stop,    // its latest child
  repeat,  // a timer, until it has rung three times
  lookup,  // It sends to a named key of the other service, which spawns a child.
  finish,
  crash,
  spoil,     // Its next constructor, start hook or end hook throws.
  hand_over  // It sends its latest child a message that cannot be copied.
};
inline constexpr std::array life_action_names{"nothing", "sleep", "spawn",    "adopt",  "forget",
                                              "link",    "stop",  "repeat",   "lookup", "finish",
                                              "crash",   "spoil", "hand_over"};
inline constexpr std::array failure_action_names{"restart", "end", "fail_parent"};

/// Spawned actors beside the other services. Each second a node spawns one, sends to all of them, and later stops them.
struct family_plan {
  service_plan service = {service_kind::local};
  std::size_t on_failure = 0;  // see `failure_action_names`
  bool has_hooks = false;
  std::vector<life_action> actions = {};
};

/// What a ledger does for one request. Each also adds the request to its state.
enum class ledger_action : std::uint8_t {
  tell,    // It sends to a witness.
  spawn,   // a child, which is a witness
  ask,     // It awaits calls of a witness, and then tells it.
  refuse,  // It tells, and returns an error.
  crash,   // It tells, and throws.
  watch,   // a worker, which later sends its results and ends
  alarm,   // It sets a timer for a time of the wall clock.
  retry,   // The request has an idempotency key, and comes again later.
  flood,   // It awaits more large sends than the mailbox of the witness holds, and then tells it.
  survey,  // Like `ask`. The first has more calls than `when_all` begins at once.
  stumble  // The first start hook of each ledger tells, and throws.
};
inline constexpr std::array ledger_action_names{"tell",  "spawn",  "ask",    "refuse",
                                                "crash", "watch",  "alarm",  "retry",
                                                "flood", "survey", "stumble"};

/// Entities with `save` beside the other services, whose requests must take effect as a whole.
struct ledger_plan {
  service_plan service = {service_kind::local};
  bool has_hooks = false;
  std::vector<ledger_action> actions = {};
};

struct program {
  std::uint64_t seed = 0;
  std::uint32_t nodes = 1;
  std::vector<service_plan> services = {};
  std::vector<operation> operations = {};  // Those that no load reaches have no effect.
  std::vector<load_plan> loads = {};
  std::vector<trouble_plan> troubles = {};
  std::optional<actor_plan> actors = {};
  std::optional<family_plan> families = {};
  std::optional<ledger_plan> ledgers = {};

  [[nodiscard]] service_kind kind_of(const operation& handled) const {
    return services.at(handled.service).kind;
  }
  /// The operation and all below it, parents first.
  [[nodiscard]] std::vector<std::size_t> tree_of(std::size_t root) const;
  /// The trees of all loads.
  [[nodiscard]] std::vector<std::size_t> used_operations() const;
  [[nodiscard]] std::set<std::size_t> used_services() const;
  /// The time for one request of the operation, if nothing ran in parallel.
  [[nodiscard]] duration work_of(std::size_t root) const;
  /// How many requests one of the operation becomes.
  [[nodiscard]] std::uint32_t requests_of(std::size_t root) const;
  /// Whether a caller waits for the operation.
  [[nodiscard]] bool is_awaited(std::size_t index) const;
  /// Null if there is none.
  [[nodiscard]] const trouble_plan* find(trouble_kind kind) const;
};

/// "a", "b" and so on.
[[nodiscard]] inline std::string service_name(std::size_t index) {
  return {static_cast<char>('a' + index)};
}

/// A few lines for people.
[[nodiscard]] std::string describe(const program& drawn);
/// The words by which chaos/known_failures.txt tells programs apart.
[[nodiscard]] std::set<std::string> features_of(const program& drawn);

}  // namespace troupe::chaos::programs
