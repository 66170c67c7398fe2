#include "runtime/store/database.hpp"

#include <utility>

#include "runtime/telemetry/tracer.hpp"

namespace troupe::store {
namespace {

// While it connects, libpq names the server before " failed: ", and hosts, users and files in quotes.
std::string without_address(std::string message, const std::string& file, bool is_connected) {
  if (const std::size_t offset = message.find(", " + file); offset != std::string::npos)
    return message.erase(offset, file.size() + 2);
  if (message.starts_with(unreadable_password))
    return message.replace(unreadable_password.size(), std::string::npos,
                           "see the log of the node");
  if (is_connected || !message.starts_with("PostgreSQL: ")) return message;
  if (const std::size_t offset = message.find(" failed: "); offset != std::string::npos)
    message.replace(0, offset, "PostgreSQL: the connection");
  if (const std::size_t offset = message.find('"'); offset != std::string::npos)
    message.replace(offset, std::string::npos, "(see the log of the node)");
  return message;
}

// SQLite has one connection, so a write that waits for the lock holds up reads too.
error no_free_connection(std::string_view system) {
  std::string text = "no connection to the database was free within store.timeout";
  if (system == "sqlite") text += "; another process may hold the lock of the store's file";
  return {errc::unavailable, std::move(text)};
}

}  // namespace

// The span has no statement, because a program may have written values into it.
error database::run(const std::function<void(sql_connection&)>& work) {
  const std::string& system = settings_.system;
  trace_span span = detail::span_in_running_call(system, [&system] {
    return tracing::operation{.name = system,
                              .kind = tracing::span_kind::client,
                              .service = system,
                              .attributes = {{"db.system.name", system}}};
  });
  error outcome = run_on_connection(work);
  span.fail(outcome.code);
  return outcome;
}

error database::run_on_connection(const std::function<void(sql_connection&)>& work) {
  const auto arrival = std::chrono::steady_clock::now();
  const auto deadline = arrival + settings_.timeout;
  std::unique_lock hold(lock_);
  const auto turn = waiters_.emplace(waiters_.end());
  const bool has_room = turn->wait_until(hold, deadline, [&] {
    return turn == waiters_.begin() && in_use_ < settings_.max_connections;
  });
  waiters_.erase(turn);
  if (!waiters_.empty()) waiters_.front().notify_one();
  if (!has_room) {
    ++status_.failures;
    ++exhausted_;
    return no_free_connection(settings_.system);
  }
  ++in_use_;
  std::unique_ptr<sql_connection> connection;
  if (!idle_.empty()) {
    connection = std::move(idle_.back());
    idle_.pop_back();
  }
  use_watcher* const watcher = watcher_.get();
  hold.unlock();

  const auto start = std::chrono::steady_clock::now();
  error outcome;
  bool is_connected = false;
  try {
    if (settings_.before_use) settings_.before_use();
    if (!connection || !connection->begin_use(deadline)) connection = connect();
    is_connected = true;
    const auto watched_work = [&] {
      if (watcher == nullptr) return work(*connection);
      const server_run server = run_of(*connection);
      watcher->begin_use(*connection, server);
      work(*connection);
      if (has_written(*connection)) watcher->note_commit(server, start);
    };
    if (settings_.intercept != nullptr && *settings_.intercept) {
      outcome = (*settings_.intercept)(watched_work);
    } else {
      watched_work();
    }
  } catch (const sql_error& failure) {
    outcome = {failure.code, failure.what()};
  } catch (const std::exception& failure) {
    outcome = {errc::unavailable,
               std::string("the database has unexpected content: ").append(failure.what())};
  }
  if (outcome && outcome.code != errc::fenced) connection.reset();

  hold.lock();
  --in_use_;
  if (connection && store::run_of(*connection).generation == generation_)
    idle_.push_back(std::move(connection));
  record(outcome, is_connected);
  // Each of them might take another timeout to fail.
  if (outcome.code == errc::unavailable) idle_.clear();
  if (!waiters_.empty()) waiters_.front().notify_one();
  hold.unlock();

  const std::lock_guard observing(observer_lock_);
  if (observer_) observer_(start - arrival, std::chrono::steady_clock::now() - start);
  return outcome;
}

// A former primary may still accept writes.
std::unique_ptr<sql_connection> database::connect() {
  std::unique_ptr<sql_connection> connection = settings_.connect();
  const std::uint64_t generation = store::run_of(*connection).generation;
  const std::lock_guard hold(lock_);
  if (std::exchange(generation_, generation) != generation) idle_.clear();
  return connection;
}

void database::watch(std::shared_ptr<use_watcher> watcher) {
  const std::lock_guard hold(lock_);
  watcher_ = std::move(watcher);
}

server_run database::run_of(const sql_connection& connection) const {
  const auto* const simulated = settings_.simulated_generation;
  return simulated != nullptr && *simulated ? server_run{(*simulated)()}
                                            : store::run_of(connection);
}

void database::observe(observer watcher) {
  const std::lock_guard hold(observer_lock_);
  observer_ = std::move(watcher);
}

void database::hide_address(const std::string& file) {
  const std::lock_guard hold(lock_);
  hidden_file_ = file;
}

database::pool_status database::connections() const {
  const std::lock_guard hold(lock_);
  return {.max_connections = settings_.max_connections,
          .in_use = in_use_,
          .idle = idle_.size(),
          .waiting = waiters_.size(),
          .exhausted = exhausted_};
}

void database::record(error& outcome, bool is_connected) {
  if (outcome.text == fenced_message) ++status_.fenced_writes;
  const bool is_down = outcome.code == errc::unavailable || outcome.code == errc::bad_config;
  if (is_down) ++status_.failures;
  const bool was_down = !std::exchange(status_.problem, is_down ? outcome.text : "").empty();
  if (is_down && !was_down) settings_.log.error("store_down", {{"reason", outcome.text}});
  if (was_down && !is_down) settings_.log.info("store_back");
  if (hidden_file_ && outcome)
    outcome.text = without_address(std::move(outcome.text), *hidden_file_, is_connected);
}

store_status database::status() const {
  const std::lock_guard hold(lock_);
  return status_;
}

}  // namespace troupe::store
