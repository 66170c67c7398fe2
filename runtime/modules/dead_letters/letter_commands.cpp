// The commands `dead-letters ...`. Each sends one request to a node.

#include <troupe/dead_letters.hpp>
#include <troupe/support/clean_text.hpp>

#include <fmt/core.h>
#include <nlohmann/json.hpp>
#include <troupe/support/utc_time.hpp>

#include <sstream>

namespace troupe::letters {
namespace {

std::string letter_field(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = object.at(name);
  return clean_text(value.is_string() ? value.get<std::string>() : value.dump());
}

std::string letter_time(const nlohmann::json& letter) {
  return format_utc(letter.at("time_ms").get<std::int64_t>() / 1000, "%F %T");
}

std::string letter_totals_text(const nlohmann::json& page) {
  std::string text;
  for (const nlohmann::json& each : page.at("pipelines")) {
    text += fmt::format("{}: {} in {} bytes, {} replaying\n", letter_field(each, "name"),
                        letter_field(each, "letters"), letter_field(each, "bytes"),
                        letter_field(each, "replaying"));
  }
  return text.empty() ? "There are no dead letters.\n" : text;
}

std::string letter_list_text(const nlohmann::json& page) {
  if (page.at("letters").empty()) return "There are no such letters.\n";
  constexpr std::string_view row = "{:16}  {:19}  {:9}  {:>6}  {:17}  {}\n";
  std::string text =
      fmt::format(row, "id", "first death (UTC)", "state", "deaths", "error", "stage");
  for (const nlohmann::json& each : page.at("letters")) {
    text += fmt::format(row, letter_field(each, "id"), letter_time(each),
                        letter_field(each, "state"), letter_field(each, "deaths"),
                        letter_field(each, "code"), letter_field(each, "stage"));
  }
  if (!page.at("next").is_null())
    text += fmt::format("More follow with --after {}\n", letter_field(page, "next"));
  return text;
}

std::string whole_letter_text(const nlohmann::json& letter) {
  std::string text = fmt::format("{:10}{} UTC\n", "time", letter_time(letter));
  for (const char* name : {"state", "deaths", "stage", "attempts", "code", "reason", "key",
                           "caller", "identity", "type", "bytes"})
    text += fmt::format("{:10}{}\n", name, letter_field(letter, name));
  std::istringstream lines(letter.at("text").get<std::string>());
  for (std::string line; std::getline(lines, line);)
    text += fmt::format("\n  {}", clean_text(line));
  return text + '\n';
}

error show_letter_response(command_call& call, const result<std::string>& body,
                           const std::function<std::string(const nlohmann::json&)>& to_text) {
  if (!body) return body.error();
  call.show(*body, to_text(nlohmann::json::parse(*body)));
  return {};
}

error run_letter_list(command_call& call) {
  return show_letter_response(call,
                              call.get("/v1/dead-letters", {{"pipeline", call.value("pipeline")},
                                                            {"after", call.value("--after", "0")}}),
                              call.has("pipeline") ? letter_list_text : letter_totals_text);
}

error run_letter_show(command_call& call) {
  return show_letter_response(
      call,
      call.send("GET", "/v1/dead-letters/show",
                {{"pipeline", call.value("pipeline")}, {"id", call.value("id")}}, {}),
      whole_letter_text);
}

error run_letter_order(bool is_replay, command_call& call) {
  const http_fields fields{{"pipeline", call.value("pipeline")},
                           {"id", call.value("id")},
                           {"reason", call.value("--reason")}};
  return show_letter_response(
      call,
      call.send("POST", is_replay ? "/v1/dead-letters/replay" : "/v1/dead-letters/drop", fields,
                {}),
      [is_replay](const nlohmann::json& body) {
        return fmt::format("{} {}\n", letter_field(body, "letters"),
                           is_replay ? "to be replayed" : "dropped");
      });
}

}  // namespace
}  // namespace troupe::letters

std::vector<troupe::command> troupe::dead_letter_commands() {
  using kind = command_parameter::kind;
  const command_parameter name{"pipeline", "the name of the letters"};
  const command_parameter id{"id", "the letter, or `all`"};
  const command_parameter reason{"--reason", "for the audit log", kind::optional};
  std::vector<command> all{
      {.name = "dead-letters list",
       .description = "Count the stored dead letters, or list those of a pipeline",
       .examples = "  troupe dead-letters list billing",
       .parameters = {{name.name, name.description, kind::optional},
                      {"--after", "where the page before has ended", kind::optional}},
       .run = letters::run_letter_list},
      {.name = "dead-letters show",
       .description = "Show a dead letter with its item",
       .examples = "  troupe dead-letters show billing 5f0c2e9a41d7b388",
       .parameters = {name, {"id", "the letter"}},
       .run = letters::run_letter_show,
       .prints_secrets = true},
      {.name = "dead-letters replay",
       .description = "Give dead letters to their pipeline again",
       .examples = "  troupe dead-letters replay billing all",
       .parameters = {name, id, reason},
       .run = std::bind_front(letters::run_letter_order, true)},
      {.name = "dead-letters drop",
       .description = "Delete dead letters",
       .examples = "  troupe dead-letters drop billing 5f0c2e9a41d7b388",
       .parameters = {name, id, reason},
       .run = std::bind_front(letters::run_letter_order, false)}};
  for (command& each : all) each.asks_node = true;
  return all;
}
