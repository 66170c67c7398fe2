#include "runtime/apps/discovery/models.hpp"

#include <troupe/discovery/classifier.hpp>
#include <troupe/load_options.hpp>
#include <troupe/support/text.hpp>

#include <filesystem>
#include <fstream>
#include <utility>

#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"

namespace troupe::detail {

namespace {

std::string model_path(const options& settings, const std::filesystem::path& named) {
  if (named.empty() || named.is_absolute()) return named.string();
  if (settings.config_folder.empty()) return {};
  return (std::filesystem::path(settings.config_folder) / "models" / named).string();
}

/// A kind of model, and how those of release 0.1.0 begin. The methods that their numbers belong to are gone.
struct retired_kind {
  std::string_view name;
  std::string_view retired_head;
};

constexpr retired_kind retired_grammar{"grammar", "troupe grammar model 1\n"};
constexpr retired_kind retired_classifier{"classifier", {"TROUPECL\1\0\0\0", 12}};

bool is_retired(const std::string& path, const retired_kind& kind) {
  std::string head(kind.retired_head.size(), '\0');
  return std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head)) &&
         head == kind.retired_head;
}

// Returns `path`, or the shipped model in place of a retired one. The configuration folder may be a copy
// from the old release, so the folders beside the program count too.
std::string usable_path(const options& settings, const std::string& path,
                        const retired_kind& kind) {
  if (!is_retired(path, kind)) return path;
  std::error_code unknown;
  auto folders =
      config_folders_beside(std::filesystem::read_symlink("/proc/self/exe", unknown).parent_path());
  if (!settings.config_folder.empty()) folders.emplace(folders.begin(), settings.config_folder);
  for (const auto& folder : folders) {
    auto shipped = (folder / "models" / concat({kind.name, ".model"})).string();
    if (std::filesystem::exists(shipped, unknown) && !is_retired(shipped, kind)) return shipped;
  }
  return path;  // Its reader rejects it, and says to train it again.
}

template <class Model>
result<std::shared_ptr<const Model>> shared_version(const model_version& source,
                                                    result<Model> model) {
  if (model) return std::make_shared<const Model>(*std::move(model));
  return error{model.error().code, concat({source.name, " ", source.version,
                                           " of the registry: ", model.error().text})};
}

result<std::vector<classifier::own_name>> configured_own_names(const options& settings) {
  if (settings.models.names.empty()) return std::vector<classifier::own_name>();
  return classifier::load_own_names(model_path(settings, settings.models.names));
}

}  // namespace

const model_version* active_version(const options& settings, const std::string& name) {
  const auto& by_name = settings.of<active_versions>().by_name;
  const auto found = by_name.find(name);
  return found == by_name.end() ? nullptr : found->second.get();
}

std::vector<std::string> model_warnings(const options& settings) {
  std::vector<std::string> warnings;
  const auto check = [&](const std::string& named, const retired_kind& kind) {
    const auto path = model_path(settings, named);
    const auto used = usable_path(settings, path, kind);
    if (used == path || active_version(settings, std::string(kind.name)) != nullptr) return;
    warnings.push_back(concat({path, " is a model of release 0.1.0, so ", used,
                               " is used; train it again with `troupe train ", kind.name, "`"}));
  };
  check(settings.models.grammar, retired_grammar);
  check(settings.models.classifier, retired_classifier);
  return warnings;
}

result<std::shared_ptr<const grammar::grammar_model>> configured_grammar_model(
    const options& settings) {
  if (const model_version* active = active_version(settings, "grammar"))
    return shared_version(*active, grammar_in(active->files));
  const auto path = configured_grammar_file(settings);
  if (!path) return path.error();
  auto loaded = grammar::load_grammar_model(*path);
  if (!loaded) {
    auto load_error = std::move(loaded).error();
    load_error.text.insert(0, "models.grammar: ");
    return load_error;
  }
  return std::make_shared<const grammar::grammar_model>(*std::move(loaded));
}

result<std::shared_ptr<const classifier::classifier_model>> configured_classifier_model(
    const options& settings) {
  if (const model_version* active = active_version(settings, "classifier")) {
    const auto names = configured_own_names(settings);
    if (!names) return names.error();
    return shared_version(*active, classifier_in(active->files, *names));
  }
  const auto path = model_path(settings, settings.models.classifier);
  if (path.empty()) return nullptr;
  auto loaded = classifier::load_model(usable_path(settings, path, retired_classifier));
  if (!loaded) return std::move(loaded).error();
  if (!settings.models.names.empty()) {
    auto names = classifier::load_own_names(model_path(settings, settings.models.names));
    if (!names) return std::move(names).error();
    loaded->own_names = *std::move(names);
  }
  return std::make_shared<const classifier::classifier_model>(*std::move(loaded));
}

result<classifier::classifier_model> classifier_in(
    const model_files& files, const std::vector<classifier::own_name>& other_names) {
  if (files.empty() || files.size() > 2)
    return error{errc::bad_input, "a classifier has one file, and a second one for own names"};
  auto model = classifier::decode_model(as_bytes(files[0].bytes));
  if (!model) return error{errc::bad_input, concat({files[0].name, ": ", model.error().text})};
  auto names = files.size() == 2 ? classifier::decode_own_names(files[1].bytes) : other_names;
  if (!names) return error{errc::bad_input, concat({files[1].name, ": ", names.error().text})};
  model->own_names = *std::move(names);
  return model;
}

}  // namespace troupe::detail

troupe::result<std::string> troupe::configured_grammar_file(const options& settings) {
  const auto path = detail::model_path(settings, settings.models.grammar);
  if (path.empty()) {
    return error{errc::bad_config,
                 "models.grammar: no grammar model: the key is empty, or there is no "
                 "configuration folder that it starts at (options: config_folder)"};
  }
  return detail::usable_path(settings, path, detail::retired_grammar);
}
