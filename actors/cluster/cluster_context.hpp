#pragma once

#include <troupe/actor_life.hpp>
#include <troupe/interface.hpp>
#include <troupe/key_timers.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include <troupe/rng.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/membership/split_ledger.hpp"
#include "actors/cluster/membership/wall_clock.hpp"
#include "messages/cluster.pb.h"

// What the decision classes of a cluster know of the world. A real node implements the three interfaces
// with sockets, services and a database, and the simulator with events in virtual time. No function of
// them blocks, and none calls back before it has returned.

namespace troupe::cluster {

using connection_id = std::uint64_t;

struct link_traffic {
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t backlog_bytes = 0;
  bool has_unsent_pieces = false;
  time_point last_input = {};
};

/// Connections that carry frames, each by a `link_stream`.
class network : public interface {
 public:
  /// Begins to connect to "host:port". If that fails, the connection is reported as closed.
  [[nodiscard]] virtual connection_id connect(const std::string& address) = 0;
  /// See `link_stream` for these three.
  virtual void establish(connection_id connection, const wire::Hello& hello) = 0;
  [[nodiscard]] virtual error send(connection_id connection, const wire::Frame& frame) = 0;
  [[nodiscard]] virtual link_traffic traffic(connection_id connection) const = 0;
  /// Nothing more is reported about the connection. Only a few last bytes still reach the peer.
  virtual void close(connection_id connection) = 0;
  /// Whether the peer may use this name: its certificate says so, or the node does not use TLS.
  [[nodiscard]] virtual bool may_use_name(connection_id connection,
                                          const std::string& name) const = 0;
};

using detail::key_state;
class key_memory;
class call_slots;

/// Gets the chunks of a streamed response in their order, and calls `taken` once for each.
using chunk_callback = std::function<void(wire::Chunk chunk, std::function<void()> taken)>;

struct call_control {
  std::stop_token cancel = {};
  chunk_callback on_chunk = {};  // empty without a reader
};

struct received_sends {
  wire::Call call;  // what they have in common
  wire::SendBatch batch;
};

struct arriving_call {
  wire::Call call;
  time_point deadline;
  std::stop_token cancel = {};
  // For a send of a batch. With `pipelined_commits` it is called when the next one may arrive, which precedes the reply.
  std::function<void()> on_accepted = {};
  bool follows_accepted = false;  // It arrives within that call for the send before it.
};

/// The sends of a batch from `first` on.
struct send_series {
  std::shared_ptr<const received_sends> sends = {};
  int first = 0;
  duration time{0};            // of each
  time_point last_start = {};  // of all but the first
};
/// Gets how many have succeeded, and the failure of the next one, if that was tried.
using series_callback = std::function<void(int succeeded, std::optional<wire::Reply> failure)>;

/// The actors in the memory of this node, which take messages from other nodes like local ones.
class local_actors : public interface {
 public:
  /// For a spawned actor. These two keep their order for one service, and `done` comes later.
  virtual void call(arriving_call&& arriving, std::function<void(wire::Reply&&)> done) = 0;
  /// Each send begins when the last has ended or released its key. It also takes a stateless service.
  virtual void run_sends(send_series series, series_callback done) = 0;
  /// Executes SETTLE_STREAM.
  [[nodiscard]] virtual wire::Reply settle_stream(const wire::StreamQuestion& /*question*/) {
    return {};
  }
  /// Whether sends of streams wait or run on this node, or their outcomes have yet to leave.
  [[nodiscard]] virtual bool serves_streams() const { return false; }

  /// Answers a question about an actor that is on this node if it lives. One without a life gets `new_life`, unless that is 0.
  [[nodiscard]] virtual wire::Life find_life(const std::string& service, const wire::Life& question,
                                             std::uint64_t new_life) = 0;
  /// This node was declared down.
  virtual void end_spawned() = 0;
  /// See `send_order::end_round` and `has_sends_before`.
  [[nodiscard]] virtual std::uint64_t end_round_of_sends() { return 0; }
  [[nodiscard]] virtual bool has_open_sends(const wire::Life::OpenSends& /*question*/) const {
    return false;
  }

  /// A watch counts for this node, and a notice to one of its actors is under way, for as long as the result exists.
  [[nodiscard]] virtual std::shared_ptr<void> count_watch() = 0;
  [[nodiscard]] virtual std::shared_ptr<void> count_notice() = 0;
  /// With those on their way to the `watch_table`.
  [[nodiscard]] virtual std::size_t watches() const = 0;
  [[nodiscard]] virtual std::size_t notices() const = 0;

  /// The payload of a notice.
  [[nodiscard]] virtual std::string encode(const actor_down& down, bool names_its_type) const = 0;
  virtual void count_losses(const std::string& service, const error& reason, std::size_t count) = 0;
};

class local_services : public interface {
 public:
  using callback = std::function<void(wire::Reply&&)>;

  /// For a service without keys. Calls `done` exactly once.
  virtual void execute(wire::Call&& call, time_point deadline, call_control control,
                       callback done) = 0;
  /// Null if sends are executed one by one, and nothing can be spawned or watched.
  [[nodiscard]] virtual local_actors* actors() { return nullptr; }
  /// For a keyed service.
  [[nodiscard]] virtual std::unique_ptr<key_memory> memory_of(const std::string& service) = 0;
  /// See `call_request::order_mark`.
  [[nodiscard]] virtual std::shared_ptr<void> order_mark(const wire::Call& /*call*/) { return {}; }
  /// The singleton may run until this time. The fencing number 0 stops it.
  virtual void set_lease(const std::string& service, std::uint64_t fencing,
                         time_point valid_until) = 0;
  /// The number of open requests, also of those that never left the node.
  [[nodiscard]] virtual std::uint32_t load() const = 0;
  /// For a stateless service. Without workers in it, callers go by `load`.
  [[nodiscard]] virtual wire::ServiceLoad load_of(const std::string& /*service*/) const {
    return {};
  }
  /// Another member has room for a call that finds more calls per worker than this on this node.
  virtual void set_spill_threshold(const std::string& /*service*/, double /*calls_per_worker*/) {}
  /// What the clock of the host shows now, less the monotonic time; `nullopt` if it never steps.
  [[nodiscard]] virtual std::optional<duration> system_clock_offset() const { return std::nullopt; }
  /// The services of this node may have cached responses that are no longer valid.
  virtual void empty_caches() {}
  /// Writes and reads the `kept_traces` of heartbeats.
  virtual void add_kept_traces(wire::Heartbeat& /*sent*/) {}
  virtual void keep_traces(const wire::Heartbeat& /*received*/) {}
  [[nodiscard]] virtual std::vector<wire::Quarantine::Entry> quarantined() const { return {}; }
  /// Returns whether the entry was news.
  virtual bool quarantine(const wire::Quarantine::Entry& /*entry*/) { return false; }
};

/// Values under the lease of a key, by their names.
using key_rows = std::map<std::string, std::string>;

/// Which of its usual rows a key has in the store.
struct present_rows {
  bool state = false;
  bool timers = false;
  bool requests = false;
  bool outboxes = false;  // those of the senders that a write names
};

struct store_request {
  enum class action : std::uint8_t {
    identify,  // returns the id of the database as the value, and what it knows of the time
    acquire,   // returns a new fencing number, or `fenced` while another owner has the lease
    renew,
    release,
    claim_key,  // takes the lease from any owner, and returns the state of the key as the value
    write_key,
    erase_key,     // deletes state and timers, and writes the rest like `write_key`
    read_rows,     // returns those rows of a key that have the `names`
    read_fencing,  // returns the number of the latest claim of a key, or 0
    // These three begin at the cursor `value`, and return the next one.
    find_due_keys,  // with the prefix `lease` and work until `time_ms`; no cursor at the end
    find_watches,   // of all keys; likewise
    sweep_keys,     // deletes what vacant keys have left; `names` are the services with stored keys
    build_indexes,  // that are missing, which may take long
    decide_split
  };
  action kind = action::identify;
  std::string lease = {};
  std::uint64_t fencing = 0;
  std::string value = {};
  std::optional<std::string> timers = {};  // of a key; `nullopt` leaves them as they are
  key_rows rows = {};                      // are written with the state
  bool keeps_state = false;                // `write_key` leaves it as it is
  std::vector<std::string> names = {};     // of rows; a write deletes them
  bool erases_letters = false;             // with `erase_key`
  present_rows present = {};               // before a write; only its speed rests on that
  std::int64_t time_ms = 0;
  std::uint64_t generation = 0;                   // see `store_watch`, which sets it
  std::shared_ptr<const split_claim> split = {};  // for `decide_split`

  /// Whether it rests on what the node remembers of a key. Such a request is not executed in another generation.
  [[nodiscard]] bool needs_generation() const noexcept {
    return kind >= action::claim_key && kind <= action::read_fencing;
  }
};

/// A stored key with pending work.
struct due_key {
  std::string lease;
  std::uint64_t fencing = 0;                             // with which its work was written
  std::map<std::uint64_t, std::int64_t> timers_ms = {};  // its first timer on each scale
  std::map<std::string, bool> receivers = {};  // services, and whether sends to them keep failing
  bool needs_upkeep = false;                   // also if nothing is due
};

struct store_response {
  std::uint64_t fencing = 0;
  std::optional<std::string> value = {};
  std::vector<due_key> due_keys = {};
  std::vector<std::string> watches = {};  // the rows that `find_watches` has read
  key_rows rows = {};  // of a claimed key: its pending work, its kept requests and its watches
  std::vector<store_response> of_group = {};  // one for each request, if they differ
  bool has_more = false;                      // `sweep_keys` or `build_indexes` has not finished
  std::uint64_t generation = 0;               // of the database that has responded
  std::optional<std::int64_t> time_ms = {};   // of a database with a clock of its own
  std::optional<std::int64_t> last_mark_ms = {};  // when a node has last been seen in the store
  split_verdict verdict = split_verdict::denied;
};

class lease_store : public interface {
 public:
  using callback = std::function<void(result<store_response>)>;

  /// Calls `done` exactly once. After an error other than `fenced`, the request may have taken effect.
  virtual void execute(store_request request, callback done) = 0;
};

/// Why a connection was rejected. These are the labels of `troupe_cluster_rejections_total`.
enum class rejection : std::uint8_t {
  tls,
  secret,
  wrong_name,
  duplicate_name,
  wrong_cluster,
  version,
  malformed,
  too_large,
  handshake_timeout,
  limit,
  by_peer
};
inline constexpr std::array rejection_names{
    "tls",       "secret",    "wrong_name",        "duplicate_name", "wrong_cluster", "version",
    "malformed", "too_large", "handshake_timeout", "limit",          "by_peer"};

/// What else is counted. These are the labels of `troupe_cluster_events_total`.
enum class event : std::uint8_t {
  suspected,
  declared_down,
  evicted,
  stalled,
  connect_failed,
  link_lost,
  own_seed,
  clock_skew,
  unknown_frame,
  call_sent,
  call_served,
  call_relayed,
  call_failed,
  retry,
  hedge,
  key_moved,
  lease_acquired,
  lease_lost
};
inline constexpr std::array event_names{
    "suspected",   "declared_down", "evicted",       "stalled",   "connect_failed", "link_lost",
    "own_seed",    "clock_skew",    "unknown_frame", "call_sent", "call_served",    "call_relayed",
    "call_failed", "retry",         "hedge",         "key_moved", "lease_acquired", "lease_lost"};

struct cluster_counters {
  std::array<std::uint64_t, rejection_names.size()> rejections = {};
  std::array<std::uint64_t, event_names.size()> events = {};
};

/// The versions of messages/cluster.proto that a node speaks. Two nodes need one in common.
/// Release 0.7.0 speaks only 1. Version 2 is the same without the fields that are marked for 1.
struct protocol_range {
  std::uint32_t min = 1;
  std::uint32_t max = 2;
};

/// What all decision classes of one node share.
struct cluster_context {
  cluster_section settings;
  network& peers;
  local_services& services;
  lease_store& store;
  logger log;
  rng random;
  time_point now;  // The driver sets it before each call.
  wall_clock clock{};
  protocol_range protocol = {};
  // The unit of all time-outs. It is longer than the configured one in a large cluster.
  duration interval = settings.heartbeat_interval;
  cluster_counters counters = {};
  duration system_clock_offset = clock.offset();  // as of the last tick
  // `store_watch` sets these two. All claims of the node are from this generation; 0 if the store has none.
  std::uint64_t store_generation = 0;
  time_point generation_seen = {};
  time_point keys_due = time_point::max();  // when `incoming_calls::wake` has work
  // For the calls of this node, and for those that it serves. Null if nobody else takes slots.
  std::shared_ptr<call_slots> sent_slots = {};
  std::shared_ptr<call_slots> served_slots = {};

  void count(event kind, std::uint64_t times = 1) {
    counters.events[static_cast<std::size_t>(kind)] += times;
  }
  void wake_keys_by(time_point due) { keys_due = std::min(keys_due, due); }
  [[nodiscard]] std::int64_t wall_clock_ms() const { return clock.time_ms(now); }
  [[nodiscard]] wire::Clock clock_to_wire() const {
    wire::Clock out;
    out.set_scale(clock.scale());
    out.set_time_ms(wall_clock_ms());
    out.set_system_ms((now.time_since_epoch() + system_clock_offset) /
                      std::chrono::milliseconds(1));
    return out;
  }
};

}  // namespace troupe::cluster
