// `troupe messages` shows what the other commands read from an input.
#include <troupe/discovery/capture.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>

#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

exit_code print_messages(invocation& call, console& io) {
  const std::string path = call.value("file");
  std::stop_source stop;
  const auto poll = [&](std::uint64_t done, std::uint64_t total) {
    call.progress("reading", done, total);
    if (io.poll_signal()) stop.request_stop();
  };
  const auto input =
      value_or_throw(read_capture(path, {.log = log_options_of(call)}, poll, stop.get_token()),
                     exit_code::bad_input);
  std::ostream& out = call.out();
  for (const auto& group : input.groups) {
    for (const auto& message : group->messages) {
      const auto time =
          std::chrono::round<std::chrono::microseconds>(group->start_time + message.since_start);
      nlohmann::ordered_json line{{"group", clean_text(group->name)},
                                  {"source", message.source},
                                  {"flow", message.flow},
                                  {"t", std::chrono::duration<double>(time).count()},
                                  {"direction", to_string(message.dir)},
                                  {"hex", to_hex(group->payload(message))}};
      const std::string& address = group->flows[message.flow].server;
      if (group->l4 == transport::none && !address.empty()) line["address"] = clean_text(address);
      out << line << '\n';
    }
    for (const auto& unused : group->unused)
      print_error(io, group->name + ": not used: " + unused_text(unused));
  }
  const auto& report = input.report;
  print_error(io, "read as: " + report.read_as);
  for (const auto& note : report.notes) print_error(io, note);
  for (const auto& unused : report.rejected) print_error(io, "not used: " + unused_text(unused));
  if (!report.problem.empty()) print_error(io, report.problem);
  return report.rejected.empty() && report.problem.empty() && report.warnings.empty()
             ? exit_code::done
             : exit_code::some_rejected;
}

}  // namespace

void add_messages_command(command_table& program) {
  program.add(
      {.notes = "\"source\" is the number of the packet or the line. The output can be read again, "
                "as one group.",
       .formats = {"jsonl"}},
      "messages", "Print the messages of a capture or a log as JSONL",
      "  troupe messages serial.log | head\n"
      "  troupe messages btsnoop_hci.log | grep 'ATT 0x' | troupe discover -",
      joined({{argument("file", "FILE", "See `troupe help inputs`; - is the standard input")},
              log_parameters()}),
      print_messages);
}

}  // namespace troupe::cli
