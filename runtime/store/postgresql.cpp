#include "runtime/store/postgresql.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <libpq-fe.h>
#include <poll.h>

#include <algorithm>
#include <array>

#include "runtime/http/http_rules.hpp"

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

// Classes of SQLSTATE (PostgreSQL's manual, appendix A): unsupported feature, cardinality, data, constraint,
// dependent objects, schema, syntax or access rule, program limit, PL/pgSQL. The whole codes stand for a wrong
// number of parameters, a statement that no transaction may contain, and one after a rejected one.
bool rejects_statement(const PGresult* response) {
  const char* field = PQresultErrorField(response, PG_DIAG_SQLSTATE);
  const std::string_view state = field != nullptr ? field : "";
  return std::ranges::any_of(
      std::array{"0A", "21", "22", "23", "2B", "3F", "42", "54", "P0", "08P01", "25001", "25P02"},
      [&](const char* prefix) { return state.starts_with(prefix); });
}

/// Uses the asynchronous functions of libpq, because the others wait for ever for a server that hangs.
class postgresql_connection final : public sql_connection {
 public:
  postgresql_connection(const store_section& settings, const std::string& password,
                        const char* session) {
    const auto seconds =
        std::to_string(std::chrono::ceil<std::chrono::seconds>(settings.timeout).count());
    const std::array<const char*, 6> keys{"connect_timeout",
                                          "fallback_application_name",
                                          "target_session_attrs",
                                          "password",
                                          "dbname",
                                          nullptr};
    const std::array<const char*, 6> values{
        seconds.c_str(), "troupe", session, password.c_str(), settings.postgresql.c_str(), nullptr};
    handle_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
    if (PQstatus(handle_.get()) != CONNECTION_OK || PQsetnonblocking(handle_.get(), 1) != 0) fail();
    // The default prints them.
    PQsetNoticeProcessor(
        handle_.get(), [](void*, const char*) {}, nullptr);
    deadline_ = std::chrono::steady_clock::now() + settings.timeout;
    // A client that is paused must not keep its locks.
    const auto set_all = [&](std::string_view set) {
      return concat({set, " statement_timeout = '", seconds, "s'; ", set,
                     " idle_in_transaction_session_timeout = '", seconds, "s'; ", set,
                     " bytea_output = hex; "});
    };
    if (is_behind_pooler()) {
      transaction_start_ =
          "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; " + set_all("SET LOCAL");
    } else {
      run_script(set_all("SET") + "SET default_transaction_isolation = 'read committed'");
    }
  }

  [[nodiscard]] dialect language() const noexcept override { return dialect::postgresql; }

  // A server sends nothing to an idle client unless it ends the connection.
  [[nodiscard]] bool begin_use(time_point deadline) override {
    deadline_ = deadline;
    pollfd watched{PQsocket(handle_.get()), POLLIN, 0};
    return ::poll(&watched, 1, 0) == 0;
  }

  [[nodiscard]] bool is_pooled() const noexcept { return !transaction_start_.empty(); }

  void begin_snapshot() override {
    execute_script("BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY");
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
    // The server would take a COMMIT for a ROLLBACK, and report success.
    if (PQtransactionStatus(handle_.get()) == PQTRANS_INERROR) {
      throw sql_error(errc::bad_input,
                      "PostgreSQL commits no transaction with a rejected statement", true);
    }
    run_script(is_idle() ? transaction_start_ + statements : statements);
  }

 private:
  [[nodiscard]] bool is_idle() const { return PQtransactionStatus(handle_.get()) == PQTRANS_IDLE; }

  // A pooler such as PgBouncer may give each transaction another session, which other clients use too.
  // It cannot name the server's process at the start of a connection, and makes up a number.
  [[nodiscard]] bool is_behind_pooler() {
    return execute("SELECT pg_backend_pid()").at(0).at(0) !=
           std::to_string(PQbackendPID(handle_.get()));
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

  [[noreturn]] void fail(bool is_rejection = false) const {
    const std::string_view text = PQerrorMessage(handle_.get());
    if (text.find(fenced_message) != std::string_view::npos)
      throw sql_error(errc::fenced, std::string(fenced_message));
    throw sql_error(errc::unavailable, concat({"PostgreSQL: ", text.substr(0, text.find('\n'))}),
                    is_rejection);
  }

  void wait_for(short events) const {
    const auto remaining_ms = in_milliseconds(deadline_ - std::chrono::steady_clock::now());
    if (remaining_ms <= 0)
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
      if (visit) visit_rows(next, visit);
    }
    const auto status = PQresultStatus(last.get());
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
      fail(rejects_statement(last.get()));
  }

  std::unique_ptr<PGconn, decltype(&PQfinish)> handle_{nullptr, PQfinish};
  time_point deadline_;
  std::string transaction_start_;  // the settings, if they cannot be those of the session
};

std::unique_ptr<sql_connection> open_session(const store_section& settings, const char* session) {
  const auto password = settings.password_file.empty()
                            ? std::string()
                            : http::read_small_file(settings.password_file, "store.password_file");
  if (!password) throw sql_error(errc::unavailable, password.error().text);
  return std::make_unique<postgresql_connection>(settings, std::string(trimmed(*password)),
                                                 session);
}

}  // namespace

bool is_pooled(const sql_connection& connection) {
  const auto* server = dynamic_cast<const postgresql_connection*>(&connection);
  return server != nullptr && server->is_pooled();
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
  return open_session(settings, "read-write");
}

// Among several hosts, a replica may be behind.
std::unique_ptr<sql_connection> open_postgresql_to_read(const store_section& settings) try {
  return open_postgresql(settings);
} catch (const sql_error&) {
  return open_session(settings, "any");
}

}  // namespace troupe::store
