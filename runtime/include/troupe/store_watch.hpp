#pragma once

// How the modules of several nodes work together through their store. docs/guides/store.md is the guide.
//
//   troupe::keeper<troupe::store_change> prices_;  // a member of the module, see <troupe/keeper.hpp>
//   node.find<troupe::store_watcher>().watch("SELECT revision FROM price_head", prices_);
//
//   troupe::store_leader leader_{store, "prices:import", owner, 10s};  // a member of the worker
//   if (!leader_.hold() && leader_.is_leader()) import_prices();
//
//   node.find<troupe::store_presence>().join();
//   for (const troupe::present_node& other : troupe::present_nodes(connection)) greet(other.name);

#include <troupe/interface.hpp>
#include <troupe/store.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// The number of a watched query. Numbers in between may be left out, and one may come twice.
struct store_change {
  std::int64_t number = 0;
};

/// Reads numbers, such as revisions, for all modules of a node in one statement, and notifies them of changes.
/// A module reaches it by `find<store_watcher>()`. It creates no SQLite file.
class store_watcher : public interface {
 public:
  static constexpr std::chrono::milliseconds period{250};
  /// So often it looks for a SQLite file that is not there.
  static constexpr std::chrono::milliseconds period_without_store{1000};

  /// It must not block. It calls `done` once, on any thread, and gets no notification until then. After an
  /// error it is notified again in the next period.
  using listener = std::function<void(store_change change, std::function<void(const error&)> done)>;

  /// For the constructor or `add_services` of a module. `query` selects one integer; NULL or no row counts as 0.
  /// The first number comes once all modules have started and the store can be read. A query that the database
  /// rejects is logged as `store_watch_failed`, and holds up no other.
  virtual void add_listener(std::string query, listener notify) = 0;

  /// The same for a `keeper` that is a member of the module, and whose message can be a `store_change`. The
  /// message is repeated if the worker crashes before it responds, or responds with an error. A worker that
  /// replaces another gets no message for that reason, so it reads the store in its first tick.
  template <class Keeper>
  void watch(std::string query, const Keeper& receiver) {
    add_listener(std::move(query),
                 [&receiver](store_change change, std::function<void(const error&)> done) {
                   receiver.send(change, [done = std::move(done)](const auto& response) {
                     done(response ? error{} : response.error());
                   });
                 });
  }
};

/// Tells the other nodes on the store that this one is alive, by one heartbeat for all of its modules. A module
/// reaches it by `find<store_presence>()`. It creates no SQLite file. Thread-safe.
class store_presence : public interface {
 public:
  static constexpr std::chrono::milliseconds period{2000};
  /// A node counts as alive for so long after its last heartbeat.
  static constexpr std::chrono::milliseconds life{7000};
  /// After so long it is removed from the store.
  static constexpr std::chrono::milliseconds max_life{60'000};

  /// Differs between nodes and between their starts. Modules key their rows about this node by it.
  [[nodiscard]] virtual const std::string& node_id() const noexcept = 0;

  /// For the constructor or `add_services` of a module. The node is present from the time at which all modules
  /// have started until its stop begins. `write` runs in the transaction of each heartbeat, for rows that must be as fresh
  /// as the node's own. One that throws is logged as `store_heartbeat_failed`, and holds up no other.
  virtual void join(std::function<void(store::sql_connection&)> write = {}) = 0;

  /// Whether the store has failed to take the last heartbeat. Does not block.
  [[nodiscard]] virtual bool is_cut_off() const noexcept = 0;
};

struct present_node {
  std::string id;    // its `store_presence::node_id`
  std::string name;  // its `module_context::name`; several nodes may have the same
};

/// The nodes whose last heartbeat is younger than `life` by the clock of the database, also this one, in the order of
/// their ids. For the work of `durable_store::read` or `transaction`.
/// Throws like the connection, also for a damaged record, and for a `life` above `store_presence::max_life`.
[[nodiscard]] std::vector<present_node> present_nodes(
    store::sql_connection& connection, std::chrono::milliseconds life = store_presence::life);

struct lease_holder {
  std::string owner;
  std::int64_t expires_ms = 0;  // since 1970, by the clock of the database
};

/// One candidate for a named lease, for work that one node does for all. It has no thread and no lock: one worker
/// owns it. A copy has the same fencing number until one of the two gets a new one.
class store_leader {
 public:
  /// `owner` differs between processes, for example by `module_context::seed`. A worker that replaces one with
  /// the same `owner` need not wait for its lease to expire.
  store_leader(durable_store store, std::string lease_name, std::string owner,
               time_limit lease_time)
      : store_(std::move(store)),
        name_(std::move(lease_name)),
        owner_(std::move(owner)),
        time_(lease_time.value) {}

  /// Renews the lease, or takes it if nobody has it. Call it about three times in `lease_time`. That another
  /// owner has it is no error. After an error it is not the leader. Blocks like the store.
  [[nodiscard]] error hold();
  /// Lets another owner take the lease at once. Does nothing unless it is the leader. Blocks like the store.
  [[nodiscard]] error release();

  /// As of the last call that changes it. Only `confirm` is certain.
  [[nodiscard]] bool is_leader() const noexcept { return lease_.has_value(); }
  /// For its fencing number and its values; `nullopt` unless it is the leader.
  [[nodiscard]] const std::optional<troupe::lease>& lease() const noexcept { return lease_; }

  // The rest is for the work of `durable_store::transaction`, and throws like the connection. Leaders take a
  // lease only in transactions, and those run one at a time.

  /// Who has the lease; `nullopt` if it is free or has expired. Also for `durable_store::read`.
  [[nodiscard]] std::optional<lease_holder> holder(store::sql_connection& connection) const;
  /// Whether nobody has taken the lease since this leader did, so that the transaction may write in its name.
  [[nodiscard]] bool confirm(store::sql_connection& connection) const;
  /// Takes the lease from whoever has it. If the transaction fails, discard this object.
  void seize(store::sql_connection& connection);
  /// Does nothing unless `confirm` is true.
  void release(store::sql_connection& connection);

 private:
  [[nodiscard]] bool is_available(store::sql_connection& connection) const;
  void take(store::sql_connection& connection);

  durable_store store_;
  std::string name_;
  std::string owner_;
  duration time_;
  std::optional<troupe::lease> lease_;
};

}  // namespace troupe
