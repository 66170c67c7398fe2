// The routes with which operators reach the stored dead letters, and the declaration of their module.

#include <troupe/audit.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/modules/dead_letters/letter_ends.hpp"
#include "runtime/modules/dead_letters/letter_table.hpp"

namespace troupe::letters {

/// The files of the tab, by their names. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

using nlohmann::json;

constexpr std::size_t letters_per_page = 100;
constexpr std::size_t max_letter_parameter_bytes = 500;
constexpr std::string_view select_summary =
    "SELECT id, number, time_ms, replay_ms, deaths, attempts, bytes, stage, code";

json letter_summary(const std::vector<std::string>& row) {
  return {{"id", row[0]},
          {"number", std::stoll(row[1])},
          {"time_ms", std::stoll(row[2])},
          {"state", row[3] == "0" ? "kept" : "replaying"},
          {"deaths", std::stoll(row[4])},
          {"attempts", std::stoll(row[5])},
          {"bytes", std::stoll(row[6])},
          {"stage", row[7]},
          {"code", row[8]}};
}

std::string letter_parameter(const http_request& request, std::string_view name) {
  return clean_text(request.parameter(name).value_or(""));
}

error no_such_letter(const http_request& request, std::string_view kind) {
  return {errc::bad_input,
          concat({"'", letter_parameter(request, "pipeline"), "' has no ", kind, " that '",
                  letter_parameter(request, "id"), "' names; see `dead-letters list`"})};
}

void audit_letters(store::sql_connection& connection, const http_request& request,
                   std::string_view action, std::size_t count) {
  const std::string subject =
      concat({letter_parameter(request, "pipeline"), " ", letter_parameter(request, "id"), " (",
              std::to_string(count), ")"});
  const std::string reason = letter_parameter(request, "reason");
  store::append_audit(connection,
                      {clean_text(request.user), concat({"dead-letters ", action}),
                       concat({subject, reason.empty() ? "" : ": ", reason})},
                      {.public_bytes = subject.size()});
}

// It shows nothing that an item or a handler has said.
result<json> list_letters(store::sql_connection& connection, const http_request& request) {
  const auto after = parse_number<std::int64_t>(request.parameter("after").value_or("0"));
  if (!after)
    return error{errc::bad_input, "`after` is the whole number `next` of the page before"};
  json out{{"pipelines", json::array()}, {"letters", json::array()}, {"next", nullptr}};
  constexpr const char* totals = R"(
      SELECT pipeline, COUNT(*), COUNT(*) FILTER (WHERE replay_ms > 0), SUM(bytes) FROM pipeline_dead_letters
      GROUP BY pipeline ORDER BY pipeline)";
  for (const auto& row : connection.execute(totals)) {
    out["pipelines"].push_back({{"name", row[0]},
                                {"letters", std::stoll(row[1])},
                                {"replaying", std::stoll(row[2])},
                                {"bytes", std::stoll(row[3])}});
  }
  store::sql_rows rows = connection.execute(
      concat({select_summary, " FROM pipeline_dead_letters WHERE pipeline = $1 AND number > $2",
              " ORDER BY number LIMIT ", std::to_string(letters_per_page + 1)}),
      {letter_parameter(request, "pipeline"), *after});
  if (rows.size() > letters_per_page) {
    rows.pop_back();
    out["next"] = std::stoll(rows.back()[1]);
  }
  for (const auto& row : rows) out["letters"].push_back(letter_summary(row));
  return out;
}

result<json> show_letter(store::sql_connection& connection, const http_request& request) {
  const store::sql_rows rows = connection.execute(
      concat({select_summary, ", reason, type, item_identity, item_key, caller, item_text, value",
              " FROM pipeline_dead_letters WHERE pipeline = $1 AND id = $2"}),
      {letter_parameter(request, "pipeline"), letter_parameter(request, "id")});
  if (rows.empty()) return no_such_letter(request, "dead letter");
  json out = letter_summary(rows[0]);
  std::size_t column = out.size();
  for (const char* name : {"reason", "type", "identity", "key", "caller"})
    out[name] = clean_text(rows[0][column++]);
  out["text"] = rows[0][column];
  out["value_hex"] = to_hex(rows[0].back());
  audit_letters(connection, request, "show", 1);
  return out;
}

/// `statement` ends where a condition can follow.
result<json> change_letters(store::sql_connection& connection, const http_request& request,
                            std::string_view action, const std::string& statement) {
  const store::sql_rows rows =
      connection.execute(statement + " pipeline = $1 AND $2 IN (id, 'all') RETURNING 1",
                         {letter_parameter(request, "pipeline"), letter_parameter(request, "id")});
  if (rows.empty())
    return no_such_letter(request, action == "drop" ? "dead letter" : "kept letter");
  audit_letters(connection, request, action, rows.size());
  return json{{"letters", rows.size()}};
}

result<json> replay_letters(store::sql_connection& connection, const http_request& request) {
  return change_letters(connection, request, "replay",
                        "UPDATE pipeline_dead_letters SET replay_ms = 1 WHERE replay_ms = 0 AND");
}

result<json> drop_letters(store::sql_connection& connection, const http_request& request) {
  if (has_legal_hold(connection))
    return error{errc::bad_input,
                 "no dead letter is dropped during a legal hold; see `privacy list`"};
  return change_letters(connection, request, "drop", "DELETE FROM pipeline_dead_letters WHERE");
}

class letters_module final : public node_module {
 public:
  explicit letters_module(const module_context& node) : database_(node.find<durable_store>()) {}

  void add_services(group& services) override {
    letters_ = make_letter_store(services, database_);
    detail::use_letter_store(services, letters_);
  }
  void release() override { letters_.reset(); }

  [[nodiscard]] std::vector<http_route> routes() override {
    const http_parameter name{
        .name = "pipeline", .description = "The name of the letters.", .required = true};
    const http_parameter id{.name = "id",
                            .description = "The letter. In a command, `all` names each one.",
                            .required = true};
    const http_parameter reason{"reason", "For the audit log."};
    return {{.path = "/v1/dead-letters",
             .name = "dead_letters",
             .description = "Counts the stored dead letters, and lists 100 of one pipeline.",
             .access = http_access::viewer,
             .parameters = {{name.name, name.description},
                            {"after", "`next` of the page before.", "integer"}},
             .handler = handler_of(list_letters, &durable_store::read),
             .is_traced = false},
            {.path = "/v1/dead-letters/show",
             .name = "dead_letters",
             .description = "Returns a dead letter with its item.",
             .access = http_access::admin,
             .parameters = {name, id},
             .handler = handler_of(show_letter)},
            {.method = "POST",
             .path = "/v1/dead-letters/replay",
             .name = "dead_letter_order",
             .description = "Gives dead letters to their pipeline again.",
             .executor = http_executor::control,
             .parameters = {name, id, reason},
             .handler = handler_of(replay_letters)},
            {.method = "POST",
             .path = "/v1/dead-letters/drop",
             .name = "dead_letter_order",
             .description = "Deletes dead letters.",
             .executor = http_executor::control,
             .parameters = {name, id, reason},
             .handler = handler_of(drop_letters)}};
  }

 private:
  [[nodiscard]] http_handler handler_of(
      decltype(&list_letters) work,
      decltype(&durable_store::read) within = &durable_store::transaction) const {
    return [database = database_, work, within](const http_request& request,
                                                const http_responder& respond) {
      for (const auto& [name, value] : request.parameters) {
        if (value.size() > max_letter_parameter_bytes)
          return respond(
              error_response({errc::bad_input, clean_text(name) + " has at most 500 bytes"}));
      }
      result<json> body = json();
      const error problem = (database.*within)(
          [&](store::sql_connection& connection) { body = work(connection, request); });
      if (problem || !body) return respond(error_response(problem ? problem : body.error()));
      respond({.body = body->dump(-1, ' ', false, json::error_handler_t::replace) + '\n'});
    };
  }

  durable_store database_;
  std::shared_ptr<const detail::letter_store> letters_;
};

}  // namespace
}  // namespace troupe::letters

troupe::module_definition troupe::dead_letters_module() {
  data_declaration table{
      .name = "pipeline_dead_letters",
      .holds = "the items that pipelines have given up, with their keys and callers",
      .key = {"id"},
      .columns = {{"reason"}},
      .time_column = "time_ms",
      .retention = std::chrono::days(30)};
  for (const char* column :
       {"item_identity", "item_key", "caller", "routing_key", "item_text", "value"})
    table.columns.push_back({column, data_form::bytes});
  auto module = define_module<letters::letters_module>("dead_letters")
                    .built_in()
                    .tables({table.name}, letters::letter_migrations())
                    .keeps({table})
                    .tab({"dead_letters", "Dead letters", letters::page_files()});
  module.declaration().is_foundation = true;  // It starts before the modules that add pipelines.
  module.declaration().commands = dead_letter_commands();
  return module;
}
