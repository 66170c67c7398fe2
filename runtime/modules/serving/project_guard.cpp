#include "runtime/modules/serving/project_guard.hpp"

#include <troupe/module/version_source.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::serving {
namespace {

constexpr int record_format = 1;
constexpr std::size_t max_fingerprints = 256;  // The newest ones stay.

// The number is that of the format: a line with the fingerprints of the project's paths, and then the folder.
std::string code_folder_setting(const declaration& declared) {
  return "troupe.serving.code_folder1." + declared.model.name;
}

bool still_exists(const std::string& folder) {
  std::error_code unknown;
  return std::filesystem::exists(folder, unknown) || unknown;
}

bool intersect(const std::vector<std::string>& left, const std::vector<std::string>& right) {
  return std::ranges::find_first_of(left, right) != left.end();
}

}  // namespace

project_guard::project_guard(const module_context& node, declaration declared)
    : node_(node),
      declared_(std::move(declared)),
      store_(node.find<durable_store>()),
      setting_("troupe.serving.owner." + declared_.model.name),
      is_enabled_(!node.parts.is_simulated && node.parts.settings.store.file.empty() &&
                  node.parts.settings.store.postgresql.empty()) {}

void project_guard::check_start() const {
  if (!is_enabled_) return;
  const std::string& name = declared_.model.name;
  // A node starts while its store is down. The rollouts report that, and `load` checks later.
  const result<model_listing> stored = node_.find<model_registry>().list(name);
  if (!stored || !node_.find<version_source_handle>().uses_store()) return;
  const result<rollout_plan> plan = node_.find<rollouts_handle>().stored_plan(name);
  if (!plan) return;
  if (!plan->on_trial.empty() ||
      (!plan->active.empty() && plan->active != declared_.first_version()))
    static_cast<void>(check_code_folder());
  if (!intersect(stored->versions, {plan->active}) && !intersect(stored->versions, plan->on_trial))
    return;
  if (const std::optional<project_identity> owner = read_owner())
    check_owner(*owner, identify_project(declared_, node_.parts.log));
}

detail::loaded_model project_guard::load(
    const std::function<detail::loaded_model()>& load_version) const {
  if (!is_enabled_) return load_version();
  const result<model_listing> stored = node_.find<model_registry>().list(declared_.model.name);
  if (!stored) throw std::runtime_error(stored.error().text);
  const bool has_versions = !stored->versions.empty();
  const std::optional<project_identity> owner = has_versions ? read_owner() : std::nullopt;
  const project_identity own = identify_project(declared_, node_.parts.log);
  if (owner) check_owner(*owner, own);
  detail::loaded_model loaded = load_version();
  if (has_versions && !owner) {
    node_.parts.log.warn(
        "model_versions_adopted",
        {{"service", declared_.model.name},
         {"project", own.folder},
         {"advice", "if another project has added them, give this one its own store.file"}});
  }
  record_owner(own, owner);
  return loaded;
}

std::optional<project_identity> project_guard::read_owner() const {
  const result<stored_value> stored = store_.setting(setting_);
  if (!stored) throw std::runtime_error(stored.error().text);
  if (!stored->value) return std::nullopt;
  std::string defect = "a newer release has written it";
  try {
    const auto record = nlohmann::json::parse(*stored->value);
    if (record.at("format") == record_format) {
      return project_identity{record.at("folder").get<std::string>(),
                              record.at("fingerprints").get<std::vector<std::string>>()};
    }
  } catch (const nlohmann::json::exception& failure) {
    defect = failure.what();
  }
  throw std::runtime_error(
      concat({"cannot read ", setting_, " in the default store: ", defect,
              ". To use its versions anyway, --set store.file=", store_.settings().file}));
}

void project_guard::check_owner(const project_identity& owner, const project_identity& own) const {
  // Equal content in another folder is a move only if the first folder is gone.
  std::vector<std::string> fingerprints = own.fingerprints;
  if (owner.folder != own.folder && still_exists(owner.folder))
    std::erase(fingerprints, own.content);
  if (intersect(owner.fingerprints, fingerprints)) return;
  // The members of a cluster answer each other's calls, so they are one project.
  const std::optional<cluster_view> cluster = node_.cluster();
  if (cluster && cluster->members.size() > 1) return;
  reject(owner.folder, own.folder);
}

// Each member of a cluster may have a copy. Code also loads while the store is down.
std::optional<std::string> project_guard::check_code_folder() const {
  const std::vector<std::string> folders = node_.settings<rollout_settings>().code_folders;
  if (!is_enabled_ || folders.empty() || node_.cluster()) return std::nullopt;
  const result<stored_value> stored = store_.setting(code_folder_setting(declared_));
  if (!stored) return std::nullopt;
  const std::string record = stored->value.value_or("\n");
  const std::size_t line_end = record.find('\n');
  const std::string owner = record.substr(line_end + 1);
  const auto path_in = [this](const std::string& folder) {
    return (std::filesystem::weakly_canonical(folder) / declared_.model.name).string();
  };
  const bool is_claimed = !owner.empty() && still_exists(owner);
  for (const std::string& folder : folders) {
    if (is_claimed && without_release(path_in(folder)) == without_release(owner))
      return std::nullopt;
  }
  project_identity own = identify_project(declared_, node_.parts.log);
  std::erase(own.fingerprints, own.content);  // A copy of the project has that one too.
  const auto is_recorded = [&](const std::string& fingerprint) {
    return record.find(fingerprint) < line_end;
  };
  if (is_claimed && std::ranges::none_of(own.fingerprints, is_recorded))
    reject(owner, path_in(folders.front()));
  return concat({join(own.fingerprints, " "), "\n", path_in(folders.front())});
}

void project_guard::claim_code_folder() const {
  const std::optional<std::string> own = check_code_folder();
  if (const error problem =
          own ? store_.set_setting(code_folder_setting(declared_), *own, "program") : error{}) {
    node_.parts.log.warn("project_not_recorded",
                         {{"service", declared_.model.name}, {"reason", problem.text}});
  }
}

void project_guard::reject(const std::string& owner, const std::string& own) const {
  throw std::runtime_error(
      concat({"the versions of '", declared_.model.name,
              "' in the default store belong to another project, in ", owner, ". Give the one in ",
              own, " another name (--name) or its own store (--set store.file=store.sqlite). ",
              "If both are the same project, --set store.file=", store_.settings().file}));
}

void project_guard::record_owner(project_identity own,
                                 const std::optional<project_identity>& earlier) const {
  if (earlier) {
    std::erase_if(own.fingerprints, [&](const std::string& fingerprint) {
      return std::ranges::count(earlier->fingerprints, fingerprint) > 0;
    });
    if (own.fingerprints.empty()) return;
    std::ranges::copy(earlier->fingerprints, std::back_inserter(own.fingerprints));
    own.fingerprints.resize(std::min(own.fingerprints.size(), max_fingerprints));
  }
  const nlohmann::json record{
      {"format", record_format}, {"folder", own.folder}, {"fingerprints", own.fingerprints}};
  // A full disk must not keep the active version from serving. The next load tries again.
  if (const error problem = store_.set_setting(setting_, record.dump(), "program")) {
    node_.parts.log.warn("project_not_recorded",
                         {{"service", declared_.model.name}, {"reason", problem.text}});
  }
}

}  // namespace troupe::serving
