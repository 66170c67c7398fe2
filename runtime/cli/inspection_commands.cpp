#include "runtime/cli/inspection_commands.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <ostream>

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {
namespace {

std::string count_at(const nlohmann::json& object, const char* member) {
  return std::to_string(object.at(member).get<std::uint64_t>());
}

cell trouble_at(const nlohmann::json& object, const char* member) {
  return {count_at(object, member), object.at(member) > 0 ? ink::bad : ink::plain};
}

void print_worker_figures(const nlohmann::json& report, console& io) {
  std::vector<column> columns{{"service"}, {"version"}};
  for (const char* title : {"up", "ejected", "in flight", "waiting", "answered", "failed",
                            "crashes", "restarts", "memory", "processor"})
    columns.push_back({title, true});
  table rows(std::move(columns));
  for (const nlohmann::json& row : report.at("services")) {
    const bool has_processes = row.contains("processes");
    const double mebibytes = row.value("memory_bytes", 0.0) / (1U << 20U);
    rows.add({{text_at(row, "service")},
              {text_at(row, "version").append(row.at("shadow") ? " (shadow)" : "")},
              {concat({count_at(row, "running"), "/", count_at(row, "workers")}),
               row.at("running") < row.at("workers") ? ink::bad : ink::plain},
              trouble_at(row, "ejected"),
              {count_at(row, "in_flight")},
              {count_at(row, "waiting")},
              {count_at(row, "answered")},
              trouble_at(row, "failed"),
              trouble_at(row, "crashes"),
              trouble_at(row, "restarts"),
              {has_processes ? fixed_number(mebibytes, 0) + " MiB" : "-"},
              {has_processes ? fixed_number(row.at("cpu_seconds"), 1) + " s" : "-"}});
  }
  print_table(io, rows, "No service runs.");
}

void print_mailboxes(const nlohmann::json& report, console& io) {
  table rows({{"mailbox", true}, {"kind"}, {"state"}, {"path"}, {"key"}});
  for (const nlohmann::json& actor : report.at("actors")) {
    rows.add({{count_at(actor, "mailbox_length")},
              {text_at(actor, "kind")},
              {text_at(actor, "state")},
              {text_at(actor, "path")},
              {text_at(actor, "key")}});
  }
  if (!rows.empty()) print_table(io, rows);
  io.out << "Waiting messages: " << count_at(report, "messages")
         << ". Mailboxes that have any: " << count_at(report, "matches")
         << ". Keys and spawned actors: " << count_at(report, "keys") << ".\n";
}

// Only the first line of an entry begins in the first column, so that no value can pose as another entry.
void print_warning(const nlohmann::json& line, console& io) {
  const ink meaning = line.at("level") == "error" ? ink::bad : ink::doubtful;
  io.out << time_text(line.at("time_ms")) << ' '
         << paint(style_for(io, "auto"), meaning, text_at(line, "level")) << ' '
         << text_at(line, "event");
  if (const std::string trace = text_at(line, "trace"); !trace.empty())
    io.out << " trace=" << trace;
  io.out << '\n';
  for (const nlohmann::json& field : line.at("fields")) {
    const std::string value = field.at("value");
    std::string_view rest = value;
    io.out << "  " << text_at(field, "key") << ": " << clean_text(tables::take_line(rest)) << '\n';
    while (!rest.empty()) io.out << "    " << clean_text(tables::take_line(rest)) << '\n';
  }
}

void print_warnings(const nlohmann::json& report, console& io) {
  const nlohmann::json& lines = report.at("lines");
  if (lines.empty()) io.out << "No warning is kept that matches.\n";
  if (report.at("matches") > lines.size())
    io.out << "These are the latest of " << count_at(report, "matches") << "; see --limit.\n";
  for (std::size_t index = lines.size(); index-- > 0;) print_warning(lines[index], io);
}

}  // namespace

void add_inspection_commands(command_table& program) {
  program.add(remote_traits(), "workers", "Show the workers of each service with their figures",
              "  troupe workers", {}, showing("GET", "/v1/workers", print_worker_figures));
  program.add(remote_traits(), "actors", "Show the actors with the longest mailboxes",
              "  troupe actors --limit 5",
              {option("--limit", "N", "at most this many; the default is 20")},
              showing("GET", "/v1/actors", print_mailboxes));
  program.add(
      remote_traits(), "log", "Show the latest warnings and errors of a node's log",
      "  troupe log --level error\n  troupe log --trace 0af7651916cd43dd8448eb211c80319c",
      {option("--level", "", "the lowest level; the default is warn").among({"warn", "error"}),
       option("--trace", "ID", "only the lines of this trace"),
       option("--limit", "N", "at most this many; the default is 50")},
      showing("GET", "/v1/log", print_warnings));
}

}  // namespace troupe::cli
