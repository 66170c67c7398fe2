#include "runtime/discovery/models.hpp"

#include <troupe/load_options.hpp>

#include <filesystem>
#include <fstream>
#include <utility>

#include "actors/discovery/pipeline/classifier/model_file.hpp"
#include "runtime/telemetry/log.hpp"

namespace troupe::detail {

namespace {

std::string model_path(const options& settings, const std::filesystem::path& named) {
  if (named.empty() || named.is_absolute()) return named.string();
  if (settings.config_folder.empty()) return {};
  return (std::filesystem::path(settings.config_folder) / "models" / named).string();
}

/// A kind of model of release 0.1.0. The methods that its numbers belong to are gone.
struct retired_model {
  std::string_view first_bytes;
  const char* shipped_file;
  const char* remedy;
};

constexpr retired_model retired_grammar{
    "troupe grammar model 1\n", "grammar.model",
    "train it again with `troupe train grammar FOLDER --output FILE`"};
constexpr retired_model retired_classifier{
    {"TROUPECL\1\0\0\0", 12},
    "classifier.model",
    "train it again with `troupe train classifier FOLDER --model FILE`"};

bool is_retired(const std::string& path, const retired_model& kind) {
  std::string head(kind.first_bytes.size(), '\0');
  return std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head)) &&
         head == kind.first_bytes;
}

// Returns `path`, or the shipped model in place of a retired one. The configuration folder may be a copy
// from the old release, so the folders beside the program count too.
result<std::string> usable_path(const options& settings, const std::string& path,
                                const retired_model& kind) {
  if (!is_retired(path, kind)) return path;
  std::error_code unknown;
  auto folders =
      config_folders_beside(std::filesystem::read_symlink("/proc/self/exe", unknown).parent_path());
  if (!settings.config_folder.empty()) folders.emplace(folders.begin(), settings.config_folder);
  for (const auto& folder : folders) {
    const auto shipped = (folder / "models" / kind.shipped_file).string();
    if (!std::filesystem::exists(shipped, unknown) || is_retired(shipped, kind)) continue;
    auto section = settings.log;
    if (section.level == "error") section.level = "warn";  // the default of the commands
    const auto service = telemetry::log_service::open(section);
    if (!service) return service.error();
    service->log().warn("model_replaced", {{"model", path},
                                           {"reason", "release 0.1.0 has trained it"},
                                           {"used_instead", shipped},
                                           {"remedy", kind.remedy}});
    return shipped;
  }
  return path;  // Its reader rejects it, and says to train it again.
}

}  // namespace

result<std::shared_ptr<const grammar::grammar_model>> configured_grammar_model(
    const options& settings) {
  const auto path = model_path(settings, settings.models.grammar);
  if (path.empty()) {
    return error{errc::bad_config,
                 "models.grammar: no grammar model: the key is empty, or there is no "
                 "configuration folder that it starts at (options: config_folder)"};
  }
  const auto usable = usable_path(settings, path, retired_grammar);
  if (!usable) return usable.error();
  auto loaded = grammar::load_grammar_model(*usable);
  if (!loaded) {
    auto load_error = std::move(loaded).error();
    load_error.text.insert(0, "models.grammar: ");
    return load_error;
  }
  return std::make_shared<const grammar::grammar_model>(*std::move(loaded));
}

result<std::shared_ptr<const classifier::classifier_model>> configured_classifier_model(
    const options& settings) {
  const auto path = model_path(settings, settings.models.classifier);
  if (path.empty()) return nullptr;
  const auto usable = usable_path(settings, path, retired_classifier);
  if (!usable) return usable.error();
  auto loaded = classifier::load_model(*usable);
  if (!loaded) return std::move(loaded).error();
  if (!settings.models.names.empty()) {
    auto names = classifier::load_own_names(model_path(settings, settings.models.names));
    if (!names) return std::move(names).error();
    loaded->own_names = *std::move(names);
  }
  return std::make_shared<const classifier::classifier_model>(*std::move(loaded));
}

}  // namespace troupe::detail
