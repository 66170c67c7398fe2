// Lets a command use the active versions of the registry, without a running node.

#include <troupe/module.hpp>
#include <troupe/store.hpp>
#include <troupe/support/text.hpp>

#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::cli {
namespace {

options registry_settings(const options& settings) {
  options out;
  out.store = settings.store;
  out.of_modules = settings.of_modules;
  out.of<rollout_settings>().only_reads = true;
  out.http.enabled = false;
  out.log.level = "off";
  return out;
}

result<detail::active_versions> read_active_versions(const options& settings,
                                                     std::vector<module_definition> modules,
                                                     const std::vector<std::string>& names) try {
  std::erase_if(modules, [](const module_definition& module) {
    const std::string name = module.declaration ? module.declaration->name : "";
    return name != "models" && name != "rollouts" && name != "store";
  });
  if (modules.size() < 3)
    return error{errc::bad_config, "this program lacks the modules models, rollouts and store"};
  // A store that is looked for in the wrong place must not pass for an empty one.
  if (const durable_store source(settings.store); !source.exists()) {
    return error{errc::bad_config, concat({"there is no store at ", source.settings().file,
                                           "; give the configuration of the nodes"})};
  }
  troupe::node host(registry_settings(settings), modules);
  detail::active_versions out;
  for (const std::string& name : names) {
    active_model model = host.find_module<model_registry>().active(name);
    if (!model) return error{model.error().code, concat({name, ": ", model.error().text})};
    if (std::optional<model_version>& version = *model)
      out.by_name[name] = std::make_shared<const model_version>(*std::move(version));
  }
  return out;
} catch (const std::runtime_error& problem) {
  return error{errc::bad_config, problem.what()};
}

}  // namespace

error use_active_versions(options& settings, console& io, const std::vector<std::string>& names) {
  if (!std::as_const(settings).of<model_settings>().use_registry) return {};
  result<detail::active_versions> versions = read_active_versions(settings, io.modules, names);
  if (!versions)
    return {versions.error().code, concat({"models.use_registry: ", versions.error().text})};
  settings.of<detail::active_versions>() = *std::move(versions);
  const auto with_version = [&](const std::string& name) {
    const model_version* active = detail::active_version(settings, name);
    return concat({name, "=", active != nullptr ? active->version : "configured"});
  };
  print_error(io, concat({"active models: ", join(names, ", ", with_version)}));
  const model_version* classifier = detail::active_version(settings, "classifier");
  if (classifier != nullptr && classifier->files.size() > 1 && !settings.models.names.empty())
    print_error(
        io, concat({"the classifier has own names, so ", settings.models.names, " is not used"}));
  return {};
}

}  // namespace troupe::cli
