#include "runtime/cluster/cli/quarantine_command.hpp"

namespace troupe::cli {
namespace {

void print_quarantine(const nlohmann::json& page, console& io) {
  table requests({{"id"}, {"state"}, {"service"}, {"version"}, {"kind"}, {"request"}});
  for (const auto& held : page.at("requests")) {
    requests.add({{held.at("id")},
                  {held.at("state")},
                  {held.at("service")},
                  {held.at("version")},
                  {held.at("kind")},
                  {held.at("request")}});
  }
  io.out << (requests.empty() ? "No request is quarantined.\n"
                              : requests.text(style_for(io, "auto"), 2));
  const auto suspected = page.at("suspected_services").get<std::vector<std::string>>();
  if (!suspected.empty())
    io.out << "\nUnder suspicion: " << clean_text(join(suspected, ", ")) << '\n';
}

exit_code run_quarantine(invocation& call, console& /*io*/) {
  call.fail_with(exit_code::usage);
  const http_fields orders = call.query();
  if (orders.size() > 1) throw std::runtime_error("give either --retry or --drop");
  static_cast<void>(value_or_throw(call.token()));
  call.fail_with(exit_code::bad_input);
  if (orders.empty())
    return call.present(call.ask("GET", "/v1/cluster/quarantine"), print_quarantine);
  const auto& [order, id] = *orders.begin();
  return call.present(call.ask("POST", concat({"/v1/cluster/quarantine/", order}), {{"id", id}}),
                      print_quarantine);
}

}  // namespace

void add_quarantine_command(const command_adder& add) {
  add("quarantine", "List, retry or drop the requests that have ended processes",
      "  troupe cluster quarantine\n  troupe cluster quarantine --retry 5f1d0c9a7be24413",
      {option("--retry", "ID", "let it run when it comes again"),
       option("--drop", "ID", "delete the timer, or reject the request for good")},
      run_quarantine);
}

}  // namespace troupe::cli
