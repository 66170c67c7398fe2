#pragma once

#include <troupe/service.hpp>
#include <troupe/sql.hpp>
#include <troupe/store.hpp>

#include <condition_variable>
#include <list>
#include <mutex>
#include <optional>
#include <type_traits>

#include "runtime/store/postgresql.hpp"

namespace troupe::store {

/// Sees each use of a pool, on its thread.
class use_watcher : public interface {
 public:
  /// The work does not run if this throws.
  virtual void begin_use(sql_connection& connection, const server_run& run) = 0;
  /// The use that began at this time of the machine has committed a change.
  virtual void note_commit(const server_run& run, time_point start) = 0;
};

/// A pool of connections to one database. It connects when one is needed, closes one that has failed, and
/// logs when the database goes down and comes back. Thread-safe.
class database {
 public:
  /// Decides whether a use of the database is executed, and whether it fails.
  using interception = std::function<error(const std::function<void()>& use)>;

  struct options {
    connector connect;
    std::uint32_t max_connections = 1;
    duration timeout = std::chrono::seconds(2);
    logger log = {};
    const interception* intercept = nullptr;  // may be null or empty
    std::string system = "other_sql";         // `db.system.name` of its spans
    const std::function<std::uint64_t()>* simulated_generation = nullptr;  // may be null or empty
    std::function<void()> before_use = {};  // The use fails with the `sql_error` that it throws.
  };

  struct pool_status {
    std::uint64_t max_connections = 0;
    std::uint64_t in_use = 0;
    std::uint64_t idle = 0;
    std::uint64_t waiting = 0;
    std::uint64_t exhausted = 0;  // calls that got no connection in time
  };
  /// Gets the time for which a call has waited for its connection, and the time for which it has used it.
  using observer = std::function<void(duration waited, duration elapsed)>;

  explicit database(options settings) : settings_(std::move(settings)) {}

  /// Calls `work` with a connection, and returns the `sql_error` that it throws.
  [[nodiscard]] error run(const std::function<void(sql_connection&)>& work);

  /// The same for work with a result.
  template <class Work>
  [[nodiscard]] auto query(const Work& work) {
    using value_type = std::invoke_result_t<Work, sql_connection&>;
    value_type value{};
    auto problem = run([&](sql_connection& connection) { value = work(connection); });
    return problem ? result<value_type>(std::move(problem)) : result<value_type>(std::move(value));
  }

  [[nodiscard]] store_status status() const;
  [[nodiscard]] pool_status connections() const;
  /// The observer is called on the thread of each call, one at a time. An empty one removes it.
  void observe(observer watcher);
  /// To be called once at most.
  void watch(std::shared_ptr<use_watcher> watcher);
  /// For a connection of this pool.
  [[nodiscard]] server_run run_of(const sql_connection& connection) const;
  /// From now on only the log and `status` say where the database is, since handlers pass errors on to their
  /// callers. `file` is that of SQLite.
  void hide_address(const std::string& file);

 private:
  [[nodiscard]] error run_on_connection(const std::function<void(sql_connection&)>& work);
  [[nodiscard]] std::unique_ptr<sql_connection> connect();
  /// Counts and logs it, and then hides the address in it.
  void record(error& outcome, bool is_connected);

  const options settings_;
  // A lock, because each call takes a connection on its own thread, also in a program without a node.
  mutable std::mutex lock_;
  std::vector<std::unique_ptr<sql_connection>> idle_;
  std::uint32_t in_use_ = 0;
  std::uint64_t generation_ = 0;  // of the newest connection
  std::shared_ptr<use_watcher> watcher_;
  std::list<std::condition_variable> waiters_;  // They are served in order, so that none starves.
  store_status status_;
  std::uint64_t exhausted_ = 0;
  std::optional<std::string> hidden_file_;
  std::mutex observer_lock_;  // because the observer runs on the thread of each call
  observer observer_;
};

}  // namespace troupe::store
