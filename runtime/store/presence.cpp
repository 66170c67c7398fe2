#include "runtime/store/presence.hpp"

#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <dirent.h>
#include <fcntl.h>

#include <filesystem>

#include "runtime/store/catalog.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/postgresql.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

constexpr std::string_view stop_advice = "; stop all nodes before a restore";

// The mark is a lock on one byte of the folder, at an offset that the name of the file gives.
std::shared_ptr<DIR> lock_in_folder(const store_section& settings, int command,
                                    struct flock& range) {
  std::error_code unreadable;
  const std::filesystem::path file = std::filesystem::weakly_canonical(settings.file, unreadable);
  DIR* const opened = settings.postgresql.empty() ? ::opendir(file.parent_path().c_str()) : nullptr;
  if (opened == nullptr) return nullptr;
  const std::shared_ptr<DIR> folder(opened, ::closedir);
  range.l_start = std::stoll(http::sha256_hex(file.filename().native()).substr(0, 15), nullptr, 16);
  range.l_len = 1;
  return ::fcntl(::dirfd(opened), command, &range) == 0 ? folder : nullptr;
}

// The session of a process that has just ended is still listed for a moment.
void require_no_sessions(sql_connection& connection) {
  std::vector<std::string> clients;
  for (int attempt = 0; attempt < 10; ++attempt) {
    clients = first_column(connection.execute(R"(
        SELECT DISTINCT concat_ws(' on ', coalesce(nullif(application_name, ''), usename), host(client_addr))
        FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
          AND (usename = session_user OR application_name = 'troupe') LIMIT 10)"));
    if (clients.empty()) return;
    connection.execute("SELECT pg_sleep(0.1), pg_stat_clear_snapshot()");
  }
  throw sql_error(errc::fenced,
                  concat({"the database is in use by ", join(clients, ", "), stop_advice}));
}

void begin_alone_in_file(sql_connection& connection) {
  if (begin_as_only_connection(connection, std::chrono::seconds(1))) return;
  throw sql_error(errc::fenced, concat({"the database is in use by another process", stop_advice}));
}

}  // namespace

std::shared_ptr<const void> mark_presence(const store_section& settings) {
  struct flock range{};
  range.l_type = F_RDLCK;
  return lock_in_folder(settings, F_OFD_SETLK, range);
}

error check_absence(const store_section& settings) {
  struct flock range{};
  range.l_type = F_WRLCK;
  if (!lock_in_folder(settings, F_OFD_GETLK, range) || range.l_type == F_UNLCK) return {};
  return {errc::fenced, concat({settings.file, " is in use by a running node", stop_advice})};
}

void begin_alone(sql_connection& connection) {
  if (uses_sqlite(connection)) return begin_alone_in_file(connection);
  if (is_pooled(connection)) {
    throw sql_error(errc::bad_config,
                    "a pooler hides whether nodes run: stop it, and let store.postgresql name the "
                    "server itself for the restore");
  }
  require_no_sessions(connection);
  connection.execute_script("BEGIN");
  // Each new connection of a node reads this table first.
  if (has_table(connection, "troupe_migrations"))
    connection.execute_script("LOCK TABLE troupe_migrations");
  require_no_sessions(connection);
}

}  // namespace troupe::store
