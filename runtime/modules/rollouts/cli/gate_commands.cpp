#include "runtime/modules/rollouts/cli/rollout_commands.hpp"
#include "runtime/modules/rollouts/order_parameters.hpp"

namespace troupe::cli {
namespace {

void print_gates(const nlohmann::json& response, console& io) {
  table rows({{"gate"}, {"state"}, {"reason", false, true}});
  for (const nlohmann::json& gate : response.at("gates")) {
    rows.add({{text_at(gate, "name")},
              {text_at(gate, "state"), gate.at("off") ? ink::bad : ink::plain},
              {text_at(gate, "reason")}});
    if (gate.contains("opening")) {
      const nlohmann::json& opening = gate["opening"];
      rows.note(clean_text(concat({opening.value("phase", ""), ": ", opening.value("reason", "")})),
                1);
    }
    for (const char* list : {"allowed", "denied"}) {
      if (!gate.at(list).empty()) rows.note(concat({list, ": ", list_at(gate, list)}), 1);
    }
  }
  print_table(io, rows, "There is no gate.");
}

}  // namespace

void add_gate_command(command_table& program) {
  const command_adder add =
      program.family("gate", "Switch feature flags (gates) on and off",
                     "  troupe gate off discovery --reason 'maintenance until 14:00'",
                     "`troupe help gates` is the guide.", remote_traits());
  add("list", "Show all gates", "  troupe gate list", {}, showing("GET", "/v1/gates", print_gates));
  const auto add_order = [&](const std::string& order, const char* description,
                             const char* examples, const parameter_list& more) {
    add(order, description, examples,
        joined({{argument("name", "", "the gate"), reason_option()}, more}),
        showing("POST", concat({"/v1/gates/", order}), print_gates));
  };
  add_order("on", "Open a gate",
            "  troupe gate on new-checkout\n  troupe gate on new-checkout --tenant acme",
            {option("--tenant", "", "only adds this one to the allowed tenants").repeated()});
  add_order("off", "Close a gate for everybody: the kill switch",
            "  troupe gate off discovery --reason 'maintenance'\n  troupe gate off new-checkout "
            "--tenant acme",
            {option("--tenant", "", "only adds this one to the denied tenants").repeated()});
  add_order(
      "share", "Open a gate for a percentage of tenants or keys, or in steps",
      "  troupe gate share new-checkout 25\n"
      "  troupe gate share new-checkout --steps 10:5m,25,50,100 --objectives services.checkout",
      joined({{option("share", "", "in percent")}, options_of(rollouts::opening_parameters())}));
  add_order("remove", "Remove the overrides of a gate", "  troupe gate remove new-checkout", {});
}

}  // namespace troupe::cli
