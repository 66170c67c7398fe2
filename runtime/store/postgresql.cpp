#include "runtime/store/postgresql.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <libpq-fe.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <future>
#include <map>
#include <thread>
#include <utility>

#include "runtime/http/http_rules.hpp"
#include "runtime/shared/secret_rule.hpp"
#include "runtime/store/server_choice.hpp"
#include "runtime/store/server_list.hpp"

namespace troupe::store {
namespace {

using result_handle = std::unique_ptr<PGresult, decltype(&PQclear)>;

void visit_rows(const PGresult* response, const row_visitor& visit) {
  constexpr Oid bytea = 17;  // Its values arrive as \x and hexadecimal digits.
  for (int index = 0; index < PQntuples(response); ++index) {
    std::vector<std::string> row;
    row.reserve(static_cast<std::size_t>(PQnfields(response)));
    for (int column = 0; column < PQnfields(response); ++column) {
      const std::string_view text = PQgetvalue(response, index, column);
      std::size_t error_offset = 0;
      const bool is_binary = PQftype(response, column) == bytea && text.starts_with("\\x");
      row.push_back(is_binary ? from_hex(text.substr(2), error_offset).value() : std::string(text));
    }
    visit(row);
  }
}

std::string_view field_of(const PGresult* response, int field) {
  const char* const text = PQresultErrorField(response, field);
  return text != nullptr ? text : "";
}

// Classes of SQLSTATE (PostgreSQL's manual, appendix A): unsupported feature, cardinality, data, constraint,
// dependent objects, schema, syntax or access rule, program limit, PL/pgSQL. The whole codes stand for a wrong
// number of parameters, a statement that no transaction may contain, and one after a rejected one.
bool rejects_statement(const PGresult* response) {
  const std::string_view state = field_of(response, PG_DIAG_SQLSTATE);
  return std::ranges::any_of(
      std::array{"0A", "21", "22", "23", "2B", "3F", "42", "54", "P0", "08P01", "25001", "25P02"},
      [&](const char* prefix) { return state.starts_with(prefix); });
}

// The server then reports success. Its warning has no code of its own, and its text may be translated.
bool ends_wait_for_standby(const PGresult* notice) {
  return field_of(notice, PG_DIAG_SOURCE_FUNCTION) == "SyncRepWaitForLSN" &&
         field_of(notice, PG_DIAG_SEVERITY_NONLOCALIZED) == "WARNING";
}

// From version 18 on, a full replica identity must not have an unpublished generated column, such as `tag`.
// The other common error with this code, that of ON CONFLICT, has no detail.
std::string_view advice_for(const PGresult* failure) {
  if (field_of(failure, PG_DIAG_SQLSTATE) != "42P10" ||
      field_of(failure, PG_DIAG_MESSAGE_DETAIL).empty())
    return {};
  return "; if the table has REPLICA IDENTITY FULL, set publish_generated_columns = stored for its "
         "publications";
}

bool is_one_of_several(const server_address& server) { return !server.port.empty(); }

bool changes_rows(PGresult* response) {
  const std::string_view tag = PQcmdStatus(response);
  return (tag.starts_with("INSERT") || tag.starts_with("UPDATE") || tag.starts_with("DELETE")) &&
         !tag.ends_with(" 0");
}

/// The expressions for a `server_run`.
struct run_terms {
  std::string_view name;
  std::string_view recovered_ms;
};

// No part of the name changes during a session that may write. The last does with each recovery, also one that leaves
// the postmaster running (PostgreSQL's manual, "Recovery Control Functions"), and the second if the database is made anew.
constexpr run_terms terms_with_recovery{
    R"(concat_ws(' ', floor(extract(epoch FROM pg_postmaster_start_time()) * 1000)::BIGINT,
         (SELECT oid FROM pg_database WHERE datname = current_database()), pg_last_wal_replay_lsn()))",
    "coalesce(floor(extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000)::BIGINT, 0)"};
// Amazon Aurora rejects the functions about recovery.
constexpr run_terms terms_without_recovery{
    R"(concat_ws(' ', floor(extract(epoch FROM pg_postmaster_start_time()) * 1000)::BIGINT,
         (SELECT oid FROM pg_database WHERE datname = current_database())))",
    "0"};

constexpr std::chrono::seconds probe_time{2};  // the least that libpq takes

using connection_handle = std::unique_ptr<PGconn, decltype(&PQfinish)>;

// A commit that waits for a synchronous standby does not notice that its client has left, and would keep its session.
// PQcancel has no timeout, so it gets a thread, which ends when the server responds or TCP gives up.
void cancel_and_close(connection_handle connection) {
  std::packaged_task<void()> cancel([connection = std::move(connection)]() mutable {
    const std::unique_ptr<PGcancel, decltype(&PQfreeCancel)> request(PQgetCancel(connection.get()),
                                                                     PQfreeCancel);
    std::array<char, 256> reason{};  // The caller has reported that the server does not respond.
    PQcancel(request.get(), reason.data(), static_cast<int>(reason.size()));
    connection.reset();
  });
  const std::future<void> done = cancel.get_future();
  std::thread(std::move(cancel)).detach();
  done.wait_for(std::chrono::milliseconds(100));
}

/// Uses the asynchronous functions of libpq, because the others wait for ever for a server that hangs.
class postgresql_connection final : public sql_connection {
 public:
  postgresql_connection(const store_section& settings, const std::string& password,
                        const server_address& server, bool is_probe) {
    const auto seconds =
        std::to_string(std::chrono::ceil<std::chrono::seconds>(settings.timeout).count());
    const std::string probe_seconds = is_probe ? std::to_string(probe_time.count()) : "";
    // What follows `dbname` overrides the connection string, unless it is empty. libpq would choose a server by its
    // greeting, which a pooler keeps from before a failover (pgbouncer/pgbouncer#859), so the server itself is asked.
    const std::array<const char*, 11> keys{"connect_timeout",
                                           "fallback_application_name",
                                           "password",
                                           "dbname",
                                           "target_session_attrs",
                                           "host",
                                           "hostaddr",
                                           "port",
                                           "sslmode",
                                           "connect_timeout",
                                           nullptr};
    const std::array<const char*, 11> values{seconds.c_str(),
                                             "troupe",
                                             password.c_str(),
                                             settings.postgresql.c_str(),
                                             "any",
                                             server.host.c_str(),
                                             server.hostaddr.c_str(),
                                             server.port.c_str(),
                                             server.sslmode.c_str(),
                                             probe_seconds.c_str(),
                                             nullptr};
    handle_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
    if (PQstatus(handle_.get()) != CONNECTION_OK || PQsetnonblocking(handle_.get(), 1) != 0)
      fail(false, server.sslmode.empty() ? "" : concat({" (", http::secret_rule, ")"}));
    // The default prints them.
    PQsetNoticeReceiver(
        handle_.get(),
        [](void* self, const PGresult* notice) {
          if (ends_wait_for_standby(notice))
            static_cast<postgresql_connection*>(self)->is_unconfirmed_ = true;
        },
        this);
    deadline_ = std::chrono::steady_clock::now() + (is_probe ? probe_time : settings.timeout);
    // A client that is paused must not keep its locks.
    const auto set_all = [&](std::string_view set) {
      return concat({set, " statement_timeout = '", seconds, "s'; ", set,
                     " idle_in_transaction_session_timeout = '", seconds, "s'; ", set,
                     " bytea_output = hex; ", set, " client_min_messages = warning; "});
    };
    const std::string process = identify_server();
    if (accepts_writes_ && is_one_of_several(server)) history_ = read_history();
    // A pooler such as PgBouncer may give each transaction another session, which other clients use too.
    // It cannot name the server's process at the start of a connection, and makes up a number.
    if (process != std::to_string(PQbackendPID(handle_.get()))) {
      transaction_start_ =
          "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; " + set_all("SET LOCAL");
    } else {
      run_script(set_all("SET") + "SET default_transaction_isolation = 'read committed'");
    }
  }

  ~postgresql_connection() override {
    if (!is_abandoned_) return;
    PQsetNoticeReceiver(handle_.get(), [](void*, const PGresult*) {}, nullptr);
    cancel_and_close(std::move(handle_));
  }
  postgresql_connection(const postgresql_connection&) = delete;
  postgresql_connection& operator=(const postgresql_connection&) = delete;

  [[nodiscard]] dialect language() const noexcept override { return dialect::postgresql; }

  // A server sends nothing to an idle client unless it ends the connection.
  [[nodiscard]] bool begin_use(time_point deadline) override {
    deadline_ = deadline;
    has_written_ = false;
    pollfd watched{PQsocket(handle_.get()), POLLIN, 0};
    return ::poll(&watched, 1, 0) == 0;
  }

  [[nodiscard]] bool is_pooled() const noexcept { return !transaction_start_.empty(); }

  [[nodiscard]] server_run run() const noexcept { return run_; }
  [[nodiscard]] bool has_written() const noexcept { return has_written_; }

  [[nodiscard]] bool accepts_writes() const noexcept { return accepts_writes_; }
  [[nodiscard]] const server_history& history() const noexcept { return history_; }

  // The check travels with the start of each transaction. Its code is that of a lost connection.
  void bind_to_run() {
    if (!is_pooled() || !run_check_.empty()) return;
    run_check_ =
        concat({"\n; DO $$ BEGIN IF ", run_terms_.name, " <> '", run_name_,
                "' THEN RAISE 'the server has restarted' USING ERRCODE = '08006'; END IF; END $$"});
  }

  void begin_snapshot() override {
    run_in_transaction("BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY", {});
  }

  void for_each_row(const std::string& statement, std::span<const sql_value> values,
                    const row_visitor& visit) override {
    if (!is_pooled() || !is_idle()) return run_statement(statement, values, visit);
    execute_script("BEGIN");
    try {
      run_statement(statement, values, visit);
      run_script("COMMIT");
    } catch (const sql_error& failure) {
      if (failure.code == errc::fenced) run_script("ROLLBACK");  // Other errors end the connection.
      throw;
    }
  }

  // The statements of a script are one transaction, which a BEGIN among them keeps open.
  void execute_script(const std::string& statements) override {
    run_in_transaction(statements, run_check_);
  }

 private:
  [[nodiscard]] bool is_idle() const { return PQtransactionStatus(handle_.get()) == PQTRANS_IDLE; }

  // Returns the id of its process.
  [[nodiscard]] std::string identify_server() {
    const auto ask = [this] {
      return execute(
                 concat({"SELECT pg_backend_pid(), ", run_terms_.name, ", ",
                         run_terms_.recovered_ms, ", current_setting('transaction_read_only')"}))
          .at(0);
    };
    std::vector<std::string> row;
    try {
      row = ask();
    } catch (const sql_error& failure) {
      if (!failure.is_rejection) throw;
      run_terms_ = terms_without_recovery;
      row = ask();
    }
    accepts_writes_ = row.at(3) == "off";
    run_name_ = row.at(1);
    run_ = {std::stoull(http::sha256_hex(run_name_).substr(0, 16), nullptr, 16) | 1U,
            std::stoll(row.at(2))};
    return row.at(0);
  }

  // The name of a file of the log starts with its timeline. Amazon Aurora rejects these functions, with
  // codes that depend on its settings.
  [[nodiscard]] server_history read_history() try {
    const sql_rows rows =
        execute(R"(SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8)
        FROM pg_control_system() WHERE NOT pg_is_in_recovery())");
    return rows.empty() ? server_history{} : server_history{rows[0].at(0), rows[0].at(1)};
  } catch (const sql_error&) {
    if (is_abandoned_ || PQstatus(handle_.get()) != CONNECTION_OK) throw;
    return {};
  }

  void run_in_transaction(const std::string& statements, std::string_view check) {
    // The server would take a COMMIT for a ROLLBACK, and report success.
    if (PQtransactionStatus(handle_.get()) == PQTRANS_INERROR) {
      throw sql_error(errc::bad_input,
                      "PostgreSQL commits no transaction with a rejected statement", true);
    }
    run_script(is_idle() ? concat({transaction_start_, statements, check}) : statements);
  }

  void run_statement(const std::string& statement, std::span<const sql_value> values,
                     const row_visitor& visit) {
    std::vector<std::string> texts;
    std::vector<const char*> pointers;
    texts.reserve(values.size());
    for (const auto& value : values) {
      if (const auto* binary = std::get_if<blob>(&value)) {
        texts.push_back(concat({"\\x", to_hex(binary->bytes)}));
      } else if (const auto* integer = std::get_if<std::int64_t>(&value)) {
        texts.push_back(std::to_string(*integer));
      } else {
        texts.push_back(std::get<std::string>(value));
        if (texts.back().find('\0') != std::string::npos)  // libpq would cut it there
          throw sql_error(errc::bad_input, "a text has a zero byte; pass it as a blob", true);
      }
      pointers.push_back(texts.back().c_str());
    }
    const auto count = static_cast<int>(pointers.size());
    if (PQsendQueryParams(handle_.get(), statement.c_str(), count, nullptr, pointers.data(),
                          nullptr, nullptr, 0) == 0)
      fail();
    PQsetSingleRowMode(handle_.get());
    read_results(visit);
  }

  void run_script(const std::string& statements) {
    if (PQsendQuery(handle_.get(), statements.c_str()) == 0) fail();
    read_results({});
  }

  [[noreturn]] void fail(bool is_rejection = false, std::string_view advice = {}) const {
    const std::string_view text = PQerrorMessage(handle_.get());
    if (text.find(fenced_message) != std::string_view::npos)
      throw sql_error(errc::fenced, std::string(fenced_message));
    throw sql_error(errc::unavailable,
                    concat({"PostgreSQL: ", text.substr(0, text.find('\n')), advice}),
                    is_rejection);
  }

  void wait_for(short events) {
    const auto remaining_ms = in_milliseconds(deadline_ - std::chrono::steady_clock::now());
    is_abandoned_ = remaining_ms <= 0;
    if (is_abandoned_)
      throw sql_error(errc::unavailable, "PostgreSQL did not respond within store.timeout");
    pollfd watched{PQsocket(handle_.get()), events, 0};
    ::poll(&watched, 1, static_cast<int>(remaining_ms) + 1);
    if (PQconsumeInput(handle_.get()) == 0) fail();
  }

  // The server executes nothing after a statement that has failed.
  void read_results(const row_visitor& visit) {
    while (PQflush(handle_.get()) == 1) wait_for(POLLIN | POLLOUT);
    result_handle last(nullptr, PQclear);
    for (;;) {
      while (PQisBusy(handle_.get()) != 0) wait_for(POLLIN);
      auto* next = PQgetResult(handle_.get());
      if (next == nullptr) break;
      last.reset(next);
      has_written_ = has_written_ || changes_rows(next);
      if (visit) visit_rows(next, visit);
    }
    const auto status = PQresultStatus(last.get());
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
      fail(rejects_statement(last.get()), advice_for(last.get()));
    if (std::exchange(is_unconfirmed_, false)) {
      throw sql_error(errc::unavailable,
                      "PostgreSQL: the wait for the synchronous standby was cancelled, so a "
                      "failover may undo this commit");
    }
  }

  connection_handle handle_{nullptr, PQfinish};
  time_point deadline_;
  std::string transaction_start_;  // the settings, if they cannot be those of the session
  run_terms run_terms_ = terms_with_recovery;
  server_run run_;
  server_history history_;
  std::string run_name_;  // digits, spaces and a slash
  std::string run_check_;
  bool accepts_writes_ = false;
  bool has_written_ = false;
  bool is_unconfirmed_ = false;  // The statement that runs has committed without its standby.
  bool is_abandoned_ = false;    // The server may still work on a statement.
};

std::string read_password(const store_section& settings) {
  const auto password = settings.password_file.empty()
                            ? std::string()
                            : http::read_small_file(settings.password_file, "store.password_file");
  if (!password)
    throw sql_error(errc::unavailable, concat({unreadable_password, password.error().text}));
  return std::string(trimmed(*password));
}

struct found_servers {
  std::unique_ptr<postgresql_connection> primary;  // of several, the one that was promoted last
  std::size_t index_of_primary = 0;
  std::unique_ptr<postgresql_connection> standby;
  std::string first_failure;

  void add(std::unique_ptr<postgresql_connection> server, std::size_t index) {
    if (!server->accepts_writes()) {
      if (!standby) standby = std::move(server);
    } else if (!primary || server->history().is_ahead_of(primary->history())) {
      primary = std::move(server);
      index_of_primary = index;
    }
  }
};

// It goes on after any failure, since a pooler accepts connections for a server that is down.
found_servers search(const store_section& settings, const server_choice& choice) {
  const std::string password = read_password(settings);
  const std::vector<server_address> servers = servers_in(settings.postgresql, !password.empty());
  const std::size_t first = choice.first_to_try();
  found_servers found;
  for (std::size_t step = 0; step < servers.size(); ++step) {
    const std::size_t index = (first + step) % servers.size();
    try {
      found.add(std::make_unique<postgresql_connection>(settings, password, servers[index],
                                                        found.primary != nullptr),
                index);
    } catch (const sql_error& failure) {
      if (found.first_failure.empty()) found.first_failure = failure.what();
    }
    if (found.primary && (found.primary->history().system.empty() ||
                          choice.has_taken(found.primary->run().generation)))
      break;
  }
  return found;
}

// The search may have used up its time.
std::unique_ptr<sql_connection> with_new_deadline(std::unique_ptr<sql_connection> connection,
                                                  duration timeout) {
  if (!connection->begin_use(std::chrono::steady_clock::now() + timeout))
    throw sql_error(errc::unavailable, "PostgreSQL: the server has closed the connection");
  return connection;
}

// All pools and single connections of a process must agree on their server.
server_choice& choice_for(const std::string& connection_string) {
  static std::mutex lock;
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): threads may connect during the exit
  static auto& choices = *new std::map<std::string, server_choice>();
  const std::lock_guard hold(lock);
  return choices[connection_string];
}

}  // namespace

bool is_pooled(const sql_connection& connection) {
  const auto* server = dynamic_cast<const postgresql_connection*>(&connection);
  return server != nullptr && server->is_pooled();
}

server_run run_of(const sql_connection& connection) {
  const auto* server = dynamic_cast<const postgresql_connection*>(&connection);
  return server != nullptr ? server->run() : server_run{};
}

void bind_to_run(sql_connection& connection) {
  if (auto* server = dynamic_cast<postgresql_connection*>(&connection)) server->bind_to_run();
}

bool has_written(const sql_connection& connection) {
  const auto* server = dynamic_cast<const postgresql_connection*>(&connection);
  return server != nullptr && server->has_written();
}

error check_connection_string(const std::string& text) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> parsed(
      PQconninfoParse(text.c_str(), nullptr), PQconninfoFree);
  if (!parsed)
    return {errc::bad_config,
            "store.postgresql: expected a text like postgresql://user@host/database"};
  for (const auto* option = parsed.get(); option->keyword != nullptr; ++option) {
    if (option->val != nullptr && std::string_view(option->keyword).ends_with("password")) {
      return {errc::bad_config,
              "store.postgresql contains a password: move it to store.password_file"};
    }
  }
  return {};
}

std::unique_ptr<sql_connection> open_postgresql(const store_section& settings) {
  server_choice& choice = choice_for(settings.postgresql);
  found_servers found = search(settings, choice);
  if (!found.primary) {
    throw sql_error(errc::unavailable,
                    found.first_failure.empty()
                        ? "PostgreSQL: each server in store.postgresql is read-only"
                        : found.first_failure);
  }
  const postgresql_connection& primary = *found.primary;
  if (!primary.history().system.empty() &&
      !choice.take(primary.run().generation, primary.history(), std::chrono::steady_clock::now()))
    throw sql_error(
        errc::unavailable,
        "PostgreSQL: only a former primary accepts writes; stop it, or it is used in 30 s");
  choice.try_first(found.index_of_primary);
  return with_new_deadline(std::move(found.primary), settings.timeout);
}

// Among several hosts, a replica may be behind.
std::unique_ptr<sql_connection> open_postgresql_to_read(const store_section& settings) {
  found_servers found = search(settings, choice_for(settings.postgresql));
  if (!found.primary && !found.standby) throw sql_error(errc::unavailable, found.first_failure);
  return with_new_deadline(std::move(found.primary ? found.primary : found.standby),
                           settings.timeout);
}

}  // namespace troupe::store
