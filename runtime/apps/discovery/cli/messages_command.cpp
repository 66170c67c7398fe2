// `troupe messages` shows what the other commands read from an input.
#include <troupe/discovery/capture.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <map>

#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

void print_message(const traffic_group& group, const message& message, std::ostream& out) {
  const auto time =
      std::chrono::round<std::chrono::microseconds>(group.start_time + message.since_start);
  nlohmann::ordered_json line{{"group", clean_text(group.name)},
                              {"source", message.source},
                              {"flow", message.flow},
                              {"t", std::chrono::duration<double>(time).count()},
                              {"direction", to_string(message.dir)},
                              {"hex", to_hex(group.payload(message))}};
  const std::string& address = group.flows[message.flow].server;
  if (group.l4 == transport::none && !address.empty()) line["address"] = clean_text(address);
  out << line << '\n';
}

std::vector<traffic_group_ptr> named_groups(std::vector<traffic_group_ptr> groups,
                                            const invocation& call) {
  if (!call.has("--group")) return groups;
  const std::string known = join(groups, ", ", [](const auto& group) { return group->name; });
  const auto names = [](const std::string& name, const traffic_group_ptr& group) {
    return is_same_name(name, group->name);
  };
  for (const std::string& name : call.values("--group"))
    if (std::ranges::none_of(groups, std::bind_front(names, name)))
      call.reject(
          concat({"--group ", name, ": there is no such group, there are ", known.substr(0, 400)}));
  std::erase_if(groups, [&](const traffic_group_ptr& group) {
    return std::ranges::none_of(call.values("--group"),
                                [&](const auto& name) { return names(name, group); });
  });
  return groups;
}

struct message_index {
  const traffic_group* group;
  std::size_t index;
};

// The outermost groups come one after the other. Then come the messages of all inner ones, in the order of the
// capture, where a packet that came too early counts as late as the one before it in its stream.
std::vector<message_index> in_printed_order(const std::vector<traffic_group_ptr>& groups) {
  std::vector<message_index> ordered;
  std::multimap<std::tuple<std::uint64_t, std::size_t, std::uint64_t>, message_index> inner;
  for (const traffic_group_ptr& group : groups) {
    const group_layers& layers = group->layers;
    std::pair<std::uint64_t, std::uint64_t> latest;
    for (std::size_t i = 0; i < group->messages.size(); ++i) {
      if (!layers.outer) {
        ordered.push_back({group.get(), i});
        continue;
      }
      latest = std::max(latest, {group->messages[i].source, layers.ranks.at(i)});
      inner.insert({{latest.first, layers.path.size(), latest.second}, {group.get(), i}});
    }
  }
  for (const auto& [position, entry] : inner) ordered.push_back(entry);
  return ordered;
}

exit_code print_messages(invocation& call, console& io) {
  const std::string path = call.value("file");
  std::stop_source stop;
  const auto poll = [&](std::uint64_t done, std::uint64_t total) {
    call.progress("reading", done, total);
    if (io.poll_signal()) stop.request_stop();
  };
  const ingest_options reading{.log = log_options_of(call),
                               .opens_layers = !call.has("--no-layers")};
  const auto input =
      value_or_throw(read_capture(path, reading, poll, stop.get_token()), exit_code::bad_input);
  const std::vector<traffic_group_ptr> groups = named_groups(input.groups, call);
  for (const auto& [group, index] : in_printed_order(groups))
    print_message(*group, group->messages[index], call.out());
  for (const auto& group : groups)
    for (const auto& unused : group->unused)
      print_error(io, group->name + ": not used: " + unused_text(unused));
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
      {.notes =
           "\"source\" is the number of the packet or the line. The output can be read again, "
           "as one group. The messages within TLS, HTTP, WebSocket, MQTT, zlib, gzip and base64 "
           "come last, in the order of the capture.",
       .formats = {"jsonl"}},
      "messages", "Print the messages of a capture or a log as JSONL",
      "  troupe messages serial.log | head\n"
      "  troupe messages --tls-keys keys.log --group 'TCP/443 / TLS / WebSocket' app.pcap\n"
      "  troupe messages btsnoop_hci.log | grep 'ATT 0x' | troupe discover -",
      joined({{argument("file", "FILE", "See `troupe help inputs`; - is the standard input"),
               option("--group", "NAME", "Only this group; may be repeated").repeated()},
              log_parameters()}),
      print_messages);
}

}  // namespace troupe::cli
