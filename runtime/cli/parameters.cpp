#include "runtime/cli/parameters.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cli {

bool is_named(const command_parameter& candidate, std::string_view name) {
  return concat({",", candidate.name, ","}).find(concat({",", name, ","})) != std::string::npos;
}

parameter_list joined(std::initializer_list<parameter_list> lists) {
  parameter_list all;
  for (const parameter_list& list : lists) {
    for (const command_parameter& each : list)
      if (std::ranges::count(all, each.name, &command_parameter::name) == 0) all.push_back(each);
  }
  return all;
}

parameter_list settings_options() {
  return {option("--config", "FILE", "Overlay of the configuration"),
          option("--set", "KEY=VALUE", "One value of it, for example http.port=9000").repeated(),
          option("--config-dir", "FOLDER", "The folder of default.yaml"),
          option("--environment", "NAME", "Also read <NAME>.yaml from that folder")};
}

parameter reason_option() { return option("--reason", "", "for the audit log"); }

}  // namespace troupe::cli
