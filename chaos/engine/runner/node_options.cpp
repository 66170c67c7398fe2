#include "chaos/engine/runner/node_options.hpp"

#include <filesystem>
#include <stdexcept>
#include <utility>

#include <troupe/load_options.hpp>

namespace troupe::chaos {

options simulated_node_options(const scenario& scenario) {
  config_request request;
  request.overrides = scenario.overrides;
  request.modules = scenario.workload->modules;
  auto loaded = load_options(request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  auto out = std::move(loaded->values);
  out.compute.priority = "normal";  // a simulation has only one thread
  out.cache.save_to.clear();
  return out;
}

options live_node_options(const scenario& scenario) {
  const auto program_folder = std::filesystem::read_symlink("/proc/self/exe").parent_path();
  const auto folder = find_config_folder({}, {}, config_folders_beside(program_folder));
  config_request request;
  if (folder) request.folder = *folder;
  request.overrides = scenario.overrides;
  request.modules = scenario.workload->modules;
  auto loaded = load_options(request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  auto out = std::move(loaded->values);
  // The restarts of thousands of killed actors would flood the log.
  out.log.file = "/dev/null";
  return out;
}

}  // namespace troupe::chaos
