#include "runtime/store/outbox.hpp"

#include <filesystem>

#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

std::unique_ptr<sql_connection> open_queue(const std::string& file, duration timeout) {
  auto connection = open_sqlite(file, timeout);
  // The files of Troupe 0.2 have the same table, and the number 0.
  const auto version = connection->execute("PRAGMA user_version").at(0).at(0);
  if (version == "1") return connection;
  if (version != "0") {
    throw sql_error(errc::bad_config,
                    "a newer release has written the outbox " + file + " (version " + version +
                        "); let that release apply its writes, or set store.outbox_file");
  }
  connection->execute_script(R"(
      CREATE TABLE IF NOT EXISTS outbox (
        position INTEGER PRIMARY KEY, target TEXT, id TEXT UNIQUE, time_ms BIGINT,
        user_name TEXT, action TEXT, detail TEXT, has_value BIGINT, value BLOB);
      PRAGMA user_version = 1)");
  return connection;
}

std::optional<audited_write> first_write(sql_connection& connection, const std::string& target) {
  const auto rows = connection.execute(
      "SELECT id, time_ms, user_name, action, detail, has_value, value FROM outbox WHERE target = "
      "$1 ORDER BY position LIMIT 1",
      {target});
  if (rows.empty()) return std::nullopt;
  const auto& row = rows[0];
  return audited_write{.id = row[0],
                       .time_ms = std::stoll(row[1]),
                       .entry = {row[2], row[3], row[4]},
                       .setting_value = row[5] == "1" ? std::optional(row[6]) : std::nullopt};
}

}  // namespace

outbox::outbox(std::string file, std::string target, duration timeout,
               std::function<time_point()> now)
    : file_(std::move(file)),
      target_(std::move(target)),
      timeout_(timeout),
      now_(std::move(now)),
      queue_({.connect = std::bind_front(open_queue, file_, timeout), .timeout = timeout}) {}

void outbox::count(sql_connection& connection) {
  size_ = std::stoll(
      connection.execute("SELECT count(*) FROM outbox WHERE target = $1", {target_}).at(0).at(0));
}

error outbox::check() {
  std::error_code unreadable;
  if (!std::filesystem::exists(file_, unreadable)) return {};
  return queue_.run([&](sql_connection& connection) { count(connection); });
}

error outbox::add(const audited_write& write) {
  return queue_.run([&](sql_connection& connection) {
    count(connection);
    if (size_ >= max_writes)
      throw sql_error(errc::overloaded,
                      "the database is down, and 10,000 writes wait for it already");
    connection.execute(
        "INSERT INTO outbox VALUES (NULL, $1, $2, $3, $4, $5, $6, $7, $8)",
        {target_, write.id, write.time_ms, write.entry.user, write.entry.action, write.entry.detail,
         write.setting_value ? 1 : 0, blob{write.setting_value.value_or("")}});
    ++size_;
  });
}

error outbox::flush(const std::function<error(const audited_write&)>& apply) {
  std::error_code unreadable;
  if (!std::filesystem::exists(file_, unreadable)) return {};
  const auto deadline = now_() + timeout_;
  while (now_() < deadline) {
    const auto first = queue_.query([&](sql_connection& connection) {
      count(connection);
      return first_write(connection, target_);
    });
    if (!first) return first.error();
    if (!*first) return {};
    if (auto problem = apply(**first)) return problem;
    const auto remove = [&](sql_connection& connection) {
      connection.execute("DELETE FROM outbox WHERE id = $1", {(*first)->id});
      // The log of the file would keep the names in the write.
      // If another process is in the way, its own last write empties the log.
      if (size_ == 1) static_cast<void>(empty_log(connection, timeout_));
    };
    if (auto problem = queue_.run(remove)) return problem;
  }
  return {errc::unavailable, "earlier writes are still on their way to the database"};
}

}  // namespace troupe::store
