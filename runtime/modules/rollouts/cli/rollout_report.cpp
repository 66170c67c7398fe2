// What `troupe rollout` prints.

#include <troupe/support/number_text.hpp>

#include <algorithm>

#include "runtime/modules/rollouts/cli/rollout_commands.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

cell count_at(const json& object, const char* name) {
  return {std::to_string(object.at(name).get<std::uint64_t>())};
}

std::string share_in(const json& object) {
  return concat({short_number(object.at("share"), 4), " %"});
}

ink ink_of(const std::string& word) {
  if (word == "pass" || word == "ready") return ink::good;
  return word == "fail" || word == "failed" || word == "missing" ? ink::bad : ink::plain;
}

std::string versions_table(const json& service, const style& look) {
  table rows({{"version"},
              {"role"},
              {"share", true},
              {"requests", true},
              {"errors", true},
              {"state"},
              {"nodes", false, true}});
  std::string warnings;
  for (const json& each : service.at("versions")) {
    const std::string state = text_at(each, "state");
    rows.add({{text_at(each, "version"), each.at("role") == "primary" ? ink::strong : ink::plain},
              {text_at(each, "role")},
              {share_in(each)},
              count_at(each, "requests"),
              count_at(each, "errors"),
              {state, ink_of(state)},
              {list_at(each, "nodes")}});
    if (!text_at(each, "problem").empty()) rows.note(text_at(each, "problem"), 1);
    const json& contents = each.at("contents");
    for (const auto& line : contents.items()) {
      if (line.key() != "warning")
        rows.note(concat({clean_text(line.key()), ": ", text_of(line.value())}), 1);
    }
    if (!contents.contains("warning")) continue;
    warnings += concat({"  ",
                        paint(look, ink::doubtful,
                              concat({"warning for ", text_at(each, "version"), ": ",
                                      text_at(contents, "warning")})),
                        "\n"});
  }
  return rows.text(look, 2) + warnings;
}

std::string criteria_table(const json& rollout, const style& look) {
  table rows({{"criterion"},
              {"version"},
              {"new", true},
              {"active", true},
              {"to fail"},
              {"to pass"},
              {"verdict"}});
  for (const json& each : rollout.at("criteria")) {
    const auto value = [&](const char* name) -> cell {
      return {each.at("name") == "reward" ? short_number(each.at(name))
                                          : percent_text(each.at(name), 2)};
    };
    const std::string verdict = text_at(each, "verdict");
    rows.add({{text_at(each, "name")},
              {text_at(each, "version")},
              value("value"),
              value("active_value"),
              {concat({"[", bar(look, each.at("fail"), 6), "]"}), ink::bad},
              {concat({"[", bar(look, each.at("pass"), 6), "]"}), ink::good},
              {each.at("only_reports") ? concat({"(", verdict, ")"}) : verdict, ink_of(verdict)}});
  }
  return rows.text(look, 2);
}

// Empty if there are neither rewards nor confidences.
std::string variants_table(const json& rollout, const style& look) {
  const bool has_rewards = rollout.at("has_rewards");
  bool has_figures = has_rewards;
  table rows(
      {{"version"}, {"requests", true}, {"reward", true}, {"95 % interval"}, {"confidence", true}});
  for (const json& each : rollout.at("variants")) {
    const json& interval = each.at("interval");
    const json& confidence = each.at("confidence");
    has_figures = has_figures || !confidence.is_null();
    rows.add(
        {{text_at(each, "version")},
         count_at(each, "requests"),
         {has_rewards ? short_number(each.at("reward")) : ""},
         {has_rewards ? concat({short_number(interval.at(0)), " to ", short_number(interval.at(1))})
                      : ""},
         {confidence.is_null() ? "" : percent_text(confidence)}});
  }
  return has_figures ? concat({"\n", rows.text(look, 2)}) : "";
}

std::string workers_table(const json& rollout, const style& look) {
  const json workers = rollout.value("workers", json::array());
  if (workers.empty()) return {};
  table rows({{"workers of"},
              {"calls", true},
              {"crashes", true},
              {"memory", true},
              {"largest growth", true}});
  for (const json& each : workers) {
    const auto size_at = [&](const char* name) -> cell {
      return {concat({fixed_number(each.at(name).get<double>() / (1U << 20U), 0), " MiB"})};
    };
    rows.add({{text_at(each, "version")},
              count_at(each, "calls"),
              count_at(each, "crashes"),
              size_at("resident_bytes"),
              size_at("max_growth_bytes")});
  }
  const std::string warning = text_at(rollout, "warning");
  return concat({"\n", rows.text(look, 2),
                 warning.empty()
                     ? ""
                     : concat({"  ", paint(look, ink::doubtful, "warning: " + warning), "\n"})});
}

// Pairs of answers can differ long before the distribution of any field is proven to.
std::string without_changes(const json& rollout) {
  const json different = rollout.value("copies", json::object()).value("different", json(0));
  if (different == 0) return ": no change is proven.\n";
  return concat(
      {": ", different.dump(), " of the pairs differ; `troupe rollout examples` shows how.\n"});
}

std::string answers_table(const json& rollout, const json& answers, const style& look) {
  const json& changes = answers.at("changes");
  table rows({{"change"}, {"new", true}, {"active", true}, {"of the answers in which"}});
  for (const json& each : changes) {
    rows.add({{text_at(each, "kind"), ink::doubtful},
              {percent_text(each.at("value"), 1)},
              {percent_text(each.at("active_value"), 1)},
              {text_at(each, "statement")}});
  }
  return concat({"\n  ", answers.at("compared").dump(), " answers of ", text_at(answers, "version"),
                 " were compared with ", answers.at("active_compared").dump(),
                 answers.at("has_more_fields") ? ", by their outermost fields" : "",
                 changes.empty() ? without_changes(rollout) : ":\n" + rows.text(look, 2)});
}

void print_service(const json& service, const style& look, std::ostream& out) {
  out << paint(look, ink::heading, text_at(service, "name")) << '\n'
      << versions_table(service, look);
  if (!text_at(service, "problem").empty()) out << "  " << text_at(service, "problem") << '\n';
  const json& rollout = service.at("rollout");
  if (rollout.is_null()) return;
  out << "\n  " << headline_of(rollout) << '\n';
  if (!rollout.at("criteria").empty())
    out << '\n' << criteria_table(rollout, look) << variants_table(rollout, look);
  out << workers_table(rollout, look);
  for (const json& answers : rollout.value("answers", json::array()))
    out << answers_table(rollout, answers, look);
}

}  // namespace

std::string headline_of(const json& rollout) {
  if (rollout.is_null()) return "there was no rollout yet";
  std::string phase = text_at(rollout, "phase");
  std::ranges::replace(phase, '_', ' ');
  std::string line =
      concat({text_at(rollout, "kind"), rollout.at("kind") == "rollback" ? " to " : " of ",
              list_at(rollout, "versions"), ": ", phase});
  if (phase == "running" || phase == "waiting" || phase == "held") {
    line += concat({" at ", share_in(rollout)});
    if (rollout.at("steps").size() > 1)
      line += concat(
          {", step ", rollout.at("step").dump(), " of ", std::to_string(rollout["steps"].size())});
    if (rollout.at("kind") != "shadow" || rollout.at("verdict") != "inconclusive")
      line += concat({"; verdict ", text_at(rollout, "verdict")});
  }
  const std::string reason = phase == "loading" ? "" : text_at(rollout, "reason");
  return concat({line, reason.empty() ? "" : "; ", reason});
}

void print_rollouts(const json& overview, console& io) {
  const style look = style_for(io, "auto");
  const char* separator = "";
  for (const json& service : overview.at("services")) {
    io.out << std::exchange(separator, "\n");
    print_service(service, look, io.out);
  }
  if (overview["services"].empty()) io.out << "No service has versions.\n";
  if (!text_at(overview, "problem").empty()) io.out << '\n' << text_at(overview, "problem") << '\n';
  if (const std::string silent = list_at(overview, "members_without_reports"); !silent.empty()) {
    io.out << "\nThese members take no part: " << silent
           << ". They have another store, or have just started.\n";
  }
}

void print_examples(const json& response, console& io) {
  for (const json& each : response.at("examples")) {
    io.out << text_at(each, "request") << "\n  active: " << text_at(each, "primary")
           << "\n  shadow: " << text_at(each, "shadow") << '\n';
  }
  if (response["examples"].empty()) io.out << "No shadow has answered differently.\n";
}

void print_history(const json& response, console& io) {
  for (const json& each : response.at("changes")) {
    io.out << time_text(each.at("time_ms")) << "  " << text_at(each, "user") << "  "
           << text_at(each, "action") << "  " << text_at(each, "subject") << ": "
           << text_at(each, "detail") << '\n';
  }
  if (response["changes"].empty()) io.out << "Nothing was changed yet.\n";
}

}  // namespace troupe::cli
