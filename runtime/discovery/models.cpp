#include "runtime/discovery/models.hpp"

#include <filesystem>
#include <utility>

#include "actors/discovery/pipeline/classifier/model_file.hpp"

namespace troupe::detail {

namespace {

std::string model_path(const options& settings, const std::filesystem::path& named) {
  if (named.empty() || named.is_absolute()) return named.string();
  if (settings.config_folder.empty()) return {};
  return (std::filesystem::path(settings.config_folder) / "models" / named).string();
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
  auto loaded = grammar::load_grammar_model(path);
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
  auto loaded = classifier::load_model(path);
  if (!loaded) return std::move(loaded).error();
  if (!settings.models.names.empty()) {
    auto names = classifier::load_own_names(model_path(settings, settings.models.names));
    if (!names) return std::move(names).error();
    loaded->own_names = *std::move(names);
  }
  return std::make_shared<const classifier::classifier_model>(*std::move(loaded));
}

}  // namespace troupe::detail
