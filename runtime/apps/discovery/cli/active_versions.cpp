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
  // Without the registry or its store there is no active version, and no node is needed to learn that.
  if (modules.size() < 3 || !durable_store(settings.store).exists())
    return detail::active_versions();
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
  if (names.empty()) return {};
  result<detail::active_versions> versions = read_active_versions(settings, io.modules, names);
  if (!versions) {
    return {versions.error().code,
            concat({"cannot use the active models: ", versions.error().text,
                    "; for the configured files, name another store with --set store.file=FILE"})};
  }
  if (versions->by_name.empty()) return {};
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
