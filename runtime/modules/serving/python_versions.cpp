#include "runtime/modules/serving/python_versions.hpp"

#include <troupe/request_batch.hpp>
#include <troupe/store.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <functional>
#include <stdexcept>
#include <utility>

#include "runtime/modules/serving/lacking_files.hpp"
#include "runtime/shared/file_sets/content_folder.hpp"

namespace troupe::serving {
namespace {

struct python_stand_in {
  std::vector<result<payload>> operator()(const request_batch<payload>& requests) const {
    return {requests.size(), error{errc::unavailable, reason}};
  }

  const char* reason;
  std::shared_ptr<const void> files;
};

struct files_of_workers {
  std::shared_ptr<const python_package> package;
  code_part code;
  data_part data;
  std::optional<file_sets::private_folder> pins;
};

template <class Value>
Value value_for_version(result<Value> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

std::filesystem::path store_file_of(const module_context& node) {
  return node.find<durable_store>().settings().file;
}

// The store lies in the state folder unless the user has named a place for it, and no other project has this one.
declaration with_place_for_runs(declaration declared, const module_context& node) {
  if (declared.run_in.empty()) declared.run_in = store_file_of(node).native() + ".runs";
  return declared;
}

// For a version without data. Of its other files, one that looks like data is doubtful.
std::string misnamed_data_warning(const declaration& declared, const code_part& code,
                                  const data_part& first_data) {
  const std::filesystem::path data = namesake_of(declared.data);
  const bool is_folder = std::filesystem::is_directory(declared.data);
  const auto has_such_file = [&](const std::filesystem::path& name) {
    return std::ranges::any_of(first_data.listing.files, [&](const auto& file) {
      return file.first.filename() == name.filename();
    });
  };
  for (const std::string& other : code.other_files()) {
    const std::filesystem::path name = other;
    const bool looks_like_data =
        is_folder ? has_such_file(name) : name.extension() == data.extension();
    if (looks_like_data && code.file_of_node(name).empty()) {
      return concat({"`model` is the ", data.native(), " of an earlier version; if ", name.native(),
                     " is new data, deploy it ", is_folder ? "in " : "as ", data.native()});
    }
  }
  return {};
}

bool has_file_like(const file_sets::file_listing& listing, const model_file& wanted) {
  const std::string sha256 = http::sha256_hex(wanted.bytes);
  return std::ranges::any_of(listing.files,
                             [&](const auto& file) { return file.second.sha256 == sha256; });
}

}  // namespace

service_definition define_stand_ins(const declaration& declared, const char* reason,
                                    const std::shared_ptr<const void>& files) {
  return define_service(
      declared.model.name,
      [reason, files](worker_context&) { return python_stand_in{reason, files}; },
      declared.options);
}

python_versions::origins python_versions::origins::of(const code_part& code,
                                                      const data_part& data) {
  return {.code = code.origin,
          .data = data.origin,
          .python = code.python.program,
          .code_files = code.listing,
          .data_sha256 = data.listing.sha256()};
}

python_versions::python_versions(const module_context& node, declaration declared)
    : node_(node),
      declared_(with_place_for_runs(std::move(declared), node)),
      rollouts_(node.find<file_sets::served_versions>()),
      package_(std::make_shared<const python_package>(store_file_of(node).parent_path())),
      first_code_(code_of_first(declared_, *package_)),
      first_data_(data_of_first(declared_, *package_)) {
  const std::string& first = first_code_.origin;
  loaded_.update(
      [&](auto& by_version) { by_version[first] = origins::of(first_code_, first_data_); });
}

detail::loaded_content python_versions::first_content() const {
  return {.version = first_code_.origin,
          .id = file_sets::content_id_of(contents_of(first_code_, first_data_)),
          .takes_calls = true,
          .files = {files_hash_of(first_code_, first_data_)}};
}

void python_versions::describe_first() const {
  const file_sets::version_contents contents = contents_of(first_code_, first_data_);
  std::string warning;
  if (!is_first_active()) {
    const result<stored_value> stored = node_.find<durable_store>().setting(first_id_setting());
    if (!stored) {
      warning = "the store cannot tell whether it has changed: " + stored.error().text;
    } else if (stored->value && *stored->value != contents.at("id")) {
      warning = concat({"its files or packages have changed since it was replaced with the id ",
                        *stored->value, "; to get that version back, restore them and restart"});
    }
  }
  const namesake hidden = find_namesake();
  if (hidden == namesake::other_files) {
    warning = concat({warning, warning.empty() ? "" : "; ", "the files of this start answer as ",
                      first_code_.origin, " in place of the other files that were deployed as ",
                      first_code_.origin, "; to serve those, start with another --version"});
  }
  describe(first_code_.origin, contents, clean_text(warning));
  using enum detail::content_source;
  rollouts_.note_files(declared_.model.name, first_code_.origin,
                       {files_hash_of(first_code_, first_data_),
                        hidden == namesake::same_files ? copy_of_deployed : start_of_node});
  watch_first_data(first_data_);
  // A local rollback needs this record when the store is down.
  const result<rollout_status> status = node_.find<rollouts_handle>().status(declared_.model.name);
  if (status && !status->previous.empty()) static_cast<void>(recall_inheritance(status->previous));
}

python_versions::namesake python_versions::find_namesake() const {
  using enum namesake;
  const std::string& name = declared_.model.name;
  const std::string& version = first_code_.origin;
  const result<file_sets::fixed_code_ptr> folder = rollouts_.open_version(name, version);
  if (folder && !is_copy_of_first(declared_, **folder)) return other_files;
  if (!node_.find<version_source_handle>().uses_store()) return folder ? same_files : none;
  if (!folder) {
    const model_registry& registry = node_.find<model_registry>();
    const result<model_listing> listed = registry.list(name);
    if (!listed || std::ranges::count(listed->versions, version) == 0) return none;
    const result<model_version> stored = registry.fetch(name, version);
    if (!stored || !std::ranges::all_of(stored->files, [this](const model_file& file) {
          return has_file_like(first_data_.listing, file);
        }))
      return other_files;
  }
  const result<std::optional<inheritance>> record = read_inheritance(version);
  const bool has_other_part = record && *record && !first_code_.has_sha256((*record)->sha256) &&
                              !first_data_.has_sha256((*record)->sha256);
  return has_other_part ? other_files : same_files;
}

void python_versions::report_lost_folders() const {
  const auto watched = watched_runs_.get();
  for (const auto& named : *watched) {
    const std::shared_ptr<const run_folder> folder = named.second.folder.lock();
    if (std::error_code unknown; !folder || std::filesystem::exists(folder->path(), unknown))
      continue;
    watched_runs_.update([&](auto& by_version) { by_version.erase(named.first); });
    describe(named.first, named.second.contents,
             clean_text(concat({"its working directory ", folder->path().native(),
                                " is gone with what it wrote there, so no further worker can "
                                "start; restart the node to make it anew"})));
  }
}

void python_versions::watch_first_data(const data_part& data) const {
  if (!data.loaded) return;
  watched_data_.set(data.loaded);
  rollouts_.watch_first_version(declared_.model.name,
                                [loaded = data.loaded] { return loaded->warning(); });
}

std::string python_versions::data_disagreement() const {
  const std::shared_ptr<const loaded_data> loaded = *watched_data_.get();
  return loaded ? loaded->disagreement() : "";
}

bool python_versions::is_first_active() const {
  const result<rollout_status> status = node_.find<rollouts_handle>().status(declared_.model.name);
  return status && status->active == first_code_.origin;
}

// The number is that of the format, of which the calculation of the id is a part.
std::string python_versions::first_id_setting() const {
  return concat({"troupe.serving.id1.", declared_.model.name, ".", first_code_.origin});
}

void python_versions::record_first_id(composition& successor) const {
  if (successor.is_trial || !is_first_active()) return;
  const durable_store& store = node_.find<durable_store>();
  const std::string id = contents_of(first_code_, first_data_).at("id");
  const result<stored_value> stored = store.setting(first_id_setting());
  if (stored && stored->value == id) return;
  if (const error problem =
          stored ? store.set_setting(first_id_setting(), id, "program") : stored.error())
    successor.warnings.push_back("the id of the first version is not recorded: " + problem.text);
}

void python_versions::describe(const std::string& version, file_sets::version_contents contents,
                               const std::string& warning) const {
  if (!warning.empty()) {
    contents["warning"] = warning;
    node_.parts.log.warn(
        "version_doubtful",
        {{"service", declared_.model.name}, {"version", version}, {"reason", warning}});
  }
  rollouts_.describe_version(declared_.model.name, version, contents);
}

code_part python_versions::reload_first(const std::string& version) const {
  code_part code = code_of_first(declared_, *package_);
  const data_part data = data_of_first(declared_, *package_);
  service_definition workers = define(code, data);
  workers.options.version = version;
  rollouts_.replace_first_version(workers);
  rollouts_.describe_version(declared_.model.name, code.origin, contents_of(code, data));
  rollouts_.note_files(declared_.model.name, code.origin, {files_hash_of(code, data)});
  watch_first_data(data);
  return code;
}

loaded_model python_versions::from_registry(const detail::model_content& content) {
  // A version is added again to sign or to repair it, and then keeps its parts.
  composition parts{.version = content.version,
                    .is_trial = content.is_trial,
                    .may_inherit = content.is_trial && !is_in_registry(content.version)};
  parts.data = data_in_registry(declared_, *package_, content);
  return finish(parts);
}

service_definition python_versions::from_folder(const std::string& version,
                                                const file_sets::fixed_code_ptr& folder) {
  composition parts{.version = version, .may_inherit = !is_active_or_previous(version)};
  parts.data = data_in_folder(declared_, version, folder);
  const bool is_only_data = parts.data && namesake_of(declared_.data) != "." &&
                            std::ranges::all_of(folder->listing.files, [&](const auto& file) {
                              const std::filesystem::path& name = file.first;
                              return name.stem() == "README" || name.stem() == "LICENSE" ||
                                     name == "requirements.txt" ||
                                     is_journal_of(folder->path / name, parts.data->path) ||
                                     file_sets::lies_in(folder->path / name, parts.data->path);
                            });
  if (!is_only_data) parts.code = code_in_folder(declared_, *package_, version, folder);
  if (!parts.data && !declared_.data.empty()) {
    std::string warning = misnamed_data_warning(declared_, *parts.code, first_data_);
    if (!warning.empty()) parts.warnings.push_back(std::move(warning));
  }
  return finish(parts).workers;
}

loaded_model python_versions::finish(composition& parts) {
  if (!parts.code || !parts.data) complete(parts);
  move_to_run_folder(declared_, parts.version, *parts.code, *parts.data);
  warn_of_older_parts(parts);
  if (const std::string& warning = parts.code->run->warning(); !warning.empty())
    parts.warnings.push_back(warning);
  record_first_id(parts);
  const code_part& code = *parts.code;
  const data_part& data = *parts.data;
  loaded_model loaded{.workers = define(code, data, parts.is_trial),
                      .size = {data.listing.total_bytes()},
                      .warning = clean_text(join(parts.warnings, "; ")),
                      .before_storing = parts.record};
  if (parts.is_trial) return loaded;
  watched_run run{code.run, contents_of(code, data)};
  run.contents.merge(lacking_files_of(parts));
  describe(parts.version, run.contents, loaded.warning);
  rollouts_.note_data_origin(declared_.model.name, parts.version, data.origin);
  rollouts_.note_files(declared_.model.name, parts.version,
                       {files_hash_of(code, data), detail::content_source::deployed});
  watched_runs_.update([&](auto& by_version) { by_version[parts.version] = run; });
  loaded_.update([&](auto& by_version) { by_version[parts.version] = origins::of(code, data); });
  return loaded;
}

void python_versions::complete(composition& parts) const {
  const std::optional<inheritance> stored = value_for_version(recall_inheritance(parts.version));
  // A record for a name that is being added is left from a failed attempt, or from a removed version.
  if (stored && !(parts.is_trial && parts.may_inherit) && keeps_inheritance(parts, *stored)) {
    if (take_missing_part(parts, stored->origin).has_sha256(stored->sha256)) return;
    const std::string reason =
        concat({"what it has inherited from ", stored->origin, " has changed since"});
    // The files of the first version may be others at each start.
    if (stored->origin != first_code_.origin) throw std::runtime_error(reason);
    return parts.warnings.push_back(reason);
  }
  const std::string own = (parts.code ? parts.code->listing : parts.data->listing).sha256();
  const std::optional<std::string> origin = origin_to_inherit(parts);
  const version_part& part = take_missing_part(parts, origin.value_or(first_code_.origin));
  if (!origin) return;
  parts.record = std::bind_front(&python_versions::write_inheritance, this, parts.version,
                                 inheritance{own, *origin, part.listing.sha256()});
  if (parts.is_trial) return;
  if (const error problem = std::exchange(parts.record, {})())
    throw std::runtime_error(problem.text);
}

error python_versions::write_inheritance(const std::string& version,
                                         const inheritance& record) const {
  // An empty origin stands for the first version, whatever its name is later.
  const nlohmann::json tree{{"format", 1},
                            {"own_sha256", record.own_sha256},
                            {"origin", record.origin == first_code_.origin ? "" : record.origin},
                            {"sha256", record.sha256}};
  if (const error problem =
          node_.find<durable_store>().set_setting(record_name(version), tree.dump(), "program"))
    return {problem.code, "the store cannot record what it inherits: " + problem.text};
  known_records_.update([&](auto& by_version) { by_version[version] = record; });
  return {};
}

bool python_versions::is_in_registry(const std::string& version) const {
  return std::ranges::contains(
      value_for_version(node_.find<model_registry>().list(declared_.model.name)).versions, version);
}

bool python_versions::is_active_or_previous(const std::string& version) const {
  const rollout_status status =
      value_for_version(node_.find<rollouts_handle>().status(declared_.model.name));
  return version == status.active || version == status.previous;
}

// Other files under a known name are a new version, unless that name is in use.
bool python_versions::keeps_inheritance(composition& parts, const inheritance& record) const {
  if (parts.code ? parts.code->has_sha256(record.own_sha256)
                 : parts.data->has_sha256(record.own_sha256))
    return true;
  if (record.origin == first_code_.origin || !is_active_or_previous(parts.version)) return false;
  parts.warnings.push_back("its own files have changed since it inherited from " + record.origin);
  return true;
}

std::optional<std::string> python_versions::origin_to_inherit(const composition& parts) const {
  if (!parts.may_inherit) return std::nullopt;
  const rollout_status status =
      value_for_version(node_.find<rollouts_handle>().status(declared_.model.name));
  const auto loaded = loaded_.get();
  const auto active = loaded->find(status.active);
  if (active != loaded->end()) return parts.code ? active->second.data : active->second.code;
  if (parts.code && declared_.data.empty() &&
      value_for_version(node_.find<model_registry>().list(declared_.model.name)).versions.empty())
    return std::nullopt;  // No version has data.
  // New data may be the repair of active data that does not load.
  if (!parts.code && is_in_registry(status.active)) {
    const std::optional<inheritance> record = value_for_version(read_inheritance(status.active));
    return record ? record->origin : first_code_.origin;
  }
  throw std::runtime_error(concat({"it lacks ", parts.code ? "data" : "code",
                                   ", and this node has not loaded the active version ",
                                   status.active, "; first activate one that it runs"}));
}

const version_part& python_versions::take_missing_part(composition& parts,
                                                       const std::string& origin) const try {
  if (parts.code) return parts.data.emplace(data_of(origin));
  if (origin == first_code_.origin) return parts.code.emplace(first_code_);
  const file_sets::fixed_code_ptr folder =
      value_for_version(rollouts_.open_version(declared_.model.name, origin));
  return parts.code.emplace(code_in_folder(declared_, *package_, origin, folder));
} catch (const std::runtime_error& failure) {
  throw std::runtime_error(concat({"it inherits from ", origin, ": ", failure.what()}));
}

data_part python_versions::data_of(const std::string& version) const {
  if (version == first_data_.origin) return first_data_;
  const std::string& name = declared_.model.name;
  const model_registry& registry = node_.find<model_registry>();
  const result<model_listing> listed = registry.list(name);
  // A folder needs no store. The hash in the record shows whether it is the right one.
  if (!listed || std::ranges::count(listed->versions, version) == 0) {
    const result<file_sets::fixed_code_ptr> folder = rollouts_.open_version(name, version);
    if (!folder) throw std::runtime_error(listed ? folder.error().text : listed.error().text);
    std::optional<data_part> data = data_in_folder(declared_, version, *folder);
    if (!data) throw std::runtime_error("its data is gone");
    return *std::move(data);
  }
  const model_version stored = value_for_version(registry.fetch(name, version));
  detail::model_content content{version, &stored.files};
  if (file_sets::is_listing(stored.files)) {
    content.folder =
        file_sets::content_folder(node_.settings<model_settings>(), store_file_of(node_))
            .open(stored.files.front().bytes);
  }
  return data_in_registry(declared_, *package_, content);
}

std::string python_versions::record_name(const std::string& version) const {
  return concat({"troupe.serving.inherits.", declared_.model.name, ".", version});
}

result<std::optional<python_versions::inheritance>> python_versions::read_inheritance(
    const std::string& version) const try {
  const result<stored_value> stored = node_.find<durable_store>().setting(record_name(version));
  if (!stored) return error{errc::unavailable, stored.error().text};
  std::optional<inheritance> record;
  if (!stored->value) return record;
  const auto tree = nlohmann::json::parse(*stored->value);
  if (tree.at("format") != 1)
    return error{errc::bad_config, "a newer release has written " + record_name(version)};
  tree.at("own_sha256").get_to(record.emplace().own_sha256);
  tree.at("sha256").get_to(record->sha256);
  if (tree.at("origin").get_to(record->origin).empty()) record->origin = first_code_.origin;
  return record;
} catch (const nlohmann::json::exception& failure) {
  return error{errc::bad_config, concat({record_name(version), " in the store: ", failure.what()})};
}

result<std::optional<python_versions::inheritance>> python_versions::recall_inheritance(
    const std::string& version) const {
  result<std::optional<inheritance>> stored = read_inheritance(version);
  if (stored) {
    known_records_.update([&](auto& by_version) { by_version[version] = *stored; });
  } else if (const auto known = known_records_.get();
             stored.error().code == errc::unavailable && known->contains(version)) {
    return known->at(version);
  }
  return stored;
}

error python_versions::check_removal(const std::string& version) const {
  version_source_handle::role_map roles = node_.find<version_source_handle>().roles();
  for (const auto& [heir, role] : roles[declared_.model.name]) {
    const result<std::optional<inheritance>> record = read_inheritance(heir);
    if (!record) return record.error();
    if (*record && (*record)->origin == version)
      return {errc::bad_input,
              concat({"the ", role, " version ", heir, " uses the data of ", version})};
  }
  return {};
}

file_sets::version_contents python_versions::lacking_files_of(const composition& parts) const {
  const rollout_status status =
      value_for_version(node_.find<rollouts_handle>().status(declared_.model.name));
  const std::string& before = parts.version == status.active ? status.previous : status.active;
  const auto loaded = loaded_.get();
  predecessor earlier{.is_first = before == first_code_.origin};
  if (const auto found = loaded->find(before); found != loaded->end() && !earlier.is_first)
    earlier.code_files = found->second.code_files;
  const options& settings = node_.parts.settings;
  std::vector<std::filesystem::path> own_of_node{store_file_of(node_), settings.http.token_file,
                                                 settings.log.file, declared_.run_in};
  std::ranges::copy(node_.settings<rollout_settings>().code_folders,
                    std::back_inserter(own_of_node));
  return lacking_files(declared_, parts.code.value(), earlier, own_of_node);
}

void python_versions::warn_of_older_parts(composition& parts) const {
  const rollout_status status =
      value_for_version(node_.find<rollouts_handle>().status(declared_.model.name));
  const auto loaded = loaded_.get();
  if (!loaded->contains(status.active) || parts.version == status.previous) return;
  const origins& active = loaded->at(status.active);
  const auto compare = [&](const char* kind, const std::string& own, const std::string& newer) {
    if (own == parts.version || own == newer) return;
    parts.warnings.push_back(concat({parts.version, " brings back the older ", kind, " of ", own,
                                     " in place of that of ", newer, "; give it another name"}));
  };
  if (parts.code->listing.files != active.code_files.files)
    compare("code", parts.code->origin, active.code);
  if (parts.data->listing.sha256() != active.data_sha256)
    compare("data", parts.data->origin, active.data);
  if (!parts.code->has_own_python && parts.code->python.program != active.python) {
    parts.warnings.push_back(concat({"it runs in the node's Python, and ", status.active, " in ",
                                     active.python, "; see `deploy --python`"}));
  }
}

service_definition python_versions::define(const code_part& code, const data_part& data,
                                           bool is_trial) const {
  const std::string& name = declared_.model.name;
  const auto files = std::make_shared<files_of_workers>();
  files->package = package_;
  files->code = code;
  files->data = data;
  const process_command command =
      command_for(declared_, *package_, code, data,
                  files->pins.emplace(package_->state_folder()).path() / "pins.json");
  if (const duration start_time = declared_.options.start_time; is_trial) {
    value_for_version(probe_process(
        command, name, start_time > duration{0} ? start_time : std::chrono::seconds(10)));
  }
  // They never run, but each copy of the definition has them, and so keeps the files.
  service_definition stand_ins = define_stand_ins(declared_, "its workers are processes", files);
  service_definition out =
      detail::define_process(name, stand_ins.codecs, command, declared_.options);
  out.make_worker = std::move(stand_ins.make_worker);
  return out;
}

}  // namespace troupe::serving
