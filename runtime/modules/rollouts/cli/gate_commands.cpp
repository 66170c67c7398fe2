#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <ostream>

#include "runtime/cli/table.hpp"
#include "runtime/modules/rollouts/cli/rollout_commands.hpp"
#include "runtime/modules/rollouts/order_parameters.hpp"

namespace troupe::cli {
namespace {

void print_gates(const nlohmann::json& response, console& io) {
  table rows({{"gate"}, {"state"}, {"reason", false, true}});
  for (const nlohmann::json& gate : response.at("gates")) {
    rows.add(
        {{clean_text(gate.at("name").get<std::string>())},
         {clean_text(gate.at("state").get<std::string>()), gate.at("off") ? ink::bad : ink::plain},
         {clean_text(gate.at("reason").get<std::string>())}});
    if (gate.contains("opening")) {
      const nlohmann::json& opening = gate["opening"];
      rows.note(clean_text(concat({opening.value("phase", ""), ": ", opening.value("reason", "")})),
                1);
    }
    for (const char* list : {"allowed", "denied"}) {
      const auto tenants = gate.at(list).get<std::vector<std::string>>();
      if (!tenants.empty()) rows.note(clean_text(concat({list, ": ", join(tenants, ", ")})), 1);
    }
  }
  io.out << (response["gates"].empty() ? "There is no gate.\n"
                                       : rows.text(style_for(io, "auto"), 0));
}

}  // namespace

void add_gate_command(command_table& commands) {
  CLI::App& parent = *commands.program.add_subcommand("gate", "Switch features on and off");
  parent.require_subcommand(1);
  parent.footer(
      "Example:\n  troupe gate off discovery --reason 'maintenance until 14:00'\n\n"
      "`troupe help gates` is the guide.");
  remote_command::add(parent, commands.chosen, "list", "Show all gates", "  troupe gate list",
                      [](remote_command& command, console&) {
                        return command.show(command.call("GET", "/v1/gates", {}), print_gates);
                      });
  const auto add = [&](const std::string& order, const char* description,
                       const char* examples) -> remote_command& {
    remote_command& command = remote_command::add(
        parent, commands.chosen, order, description, examples,
        [order](remote_command& call, console&) {
          return call.show(call.call("POST", concat({"/v1/gates/", order}), call.values()),
                           print_gates);
        });
    command.parameter("name", "the gate").required();
    return command.with_reason();
  };
  add("on", "Open a gate",
      "  troupe gate on new-checkout\n  troupe gate on new-checkout --tenant acme")
      .parameters("--tenant", "only adds this one to the allowed tenants");
  add("off", "Close a gate for everybody: the kill switch",
      "  troupe gate off discovery --reason 'maintenance'\n  troupe gate off new-checkout --tenant "
      "acme")
      .parameters("--tenant", "only adds this one to the denied tenants");
  remote_command& share = add(
      "share", "Open a gate for a share of the tenants or keys, or in steps",
      "  troupe gate share new-checkout 25\n"
      "  troupe gate share new-checkout --steps 10:5m,25,50,100 --objectives services.checkout");
  share.parameter("share", "in percent");
  add_options(share, rollouts::opening_parameters());
  add("remove", "Forget what was ordered for a gate", "  troupe gate remove new-checkout");
}

}  // namespace troupe::cli
