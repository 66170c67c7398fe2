#include "runtime/modules/models/models_module.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/store.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::models {
namespace {

constexpr std::size_t max_versions = 1000;  // that are not removed

error rejection(std::initializer_list<std::string_view> text) {
  return {errc::bad_input, clean_text(concat(text).substr(0, 1000))};
}

// minisign leaves out leading zeros.
std::optional<std::string> key_id_in(std::string_view text) {
  const auto number = text.size() >= 12 ? parse_number<std::uint64_t>(text, 16) : std::nullopt;
  if (!number) return std::nullopt;
  key_number bytes{};
  for (std::size_t index = 0; index < bytes.size(); ++index)
    bytes[index] = static_cast<std::uint8_t>(*number >> (8 * index));
  return key_id_of(bytes);
}

trust trust_of(const model_settings& settings) {
  trust out{settings.require_signatures, settings.max_bytes};
  for (const std::string& line : settings.trusted_keys) {
    const auto key = public_key::parse(line);
    if (!key) throw std::runtime_error(concat({"models.trusted_keys: ", key.error().text}));
    out.keys.emplace(key_id_of(key->number), *key);
  }
  for (const std::string& text : settings.revoked_keys) {
    const auto id = key_id_in(text);
    if (!id)
      throw std::runtime_error("models.revoked_keys: the id of a key has 16 hexadecimal digits");
    out.revoked.insert(*id);
  }
  return out;
}

void tighten(trust& rules, trust configured) {
  rules.requires_signatures |= configured.requires_signatures;
  rules.revoked.merge(configured.revoked);
  if (!configured.keys.empty()) rules.keys = std::move(configured.keys);
}

// A signature of minisign alone names no version, so the history has to prevent a downgrade.
error check_history(const catalogue& stored, const manifest& added) {
  const auto is_live = [](const version_row& row) { return !row.is_removed; };
  if (static_cast<std::size_t>(std::ranges::count_if(stored.versions, is_live)) >= max_versions)
    return {errc::too_large, "the registry has 1,000 versions; remove some"};
  const manifest::file& main_file = added.files.front();
  const bool names_version =
      main_file.signature.find("\ntrusted comment: troupe-model ") != std::string::npos;
  for (const version_row& row : stored.versions) {
    if (row.name != added.name || !row.described) continue;
    const manifest::file& known = row.described->files.front();
    const bool has_same_bytes = std::ranges::equal(
        row.described->files, added.files, {}, &manifest::file::sha256, &manifest::file::sha256);
    if (row.version == added.version && !has_same_bytes)
      return rejection({added.name, " has or had a version ", added.version,
                        " with other files; choose another"});
    if (row.version == added.version && main_file.signature.empty() && !known.signature.empty())
      return rejection({added.version, " is signed, and only another signature can replace that"});
    if (!names_version && known.sha256 == main_file.sha256 &&
        stored.rules.is_too_low(*row.described))
      return rejection(
          {"these are the files of ", row.version, ", which is below the lowest allowed version"});
  }
  return {};
}

bool is_in_use(const rollout_plan& current, const std::string& version) {
  return version == current.active || std::ranges::count(current.on_trial, version) > 0;
}

}  // namespace

models_module::models_module(const module_context& node)
    : node_(node),
      rollouts_(node.find<version_source_handle>()),
      content_(node.settings<model_settings>(), node.find<durable_store>().settings().file),
      configured_(trust_of(node.settings<model_settings>())) {}

std::vector<http_route> models_module::routes() {
  return model_routes(*this, node_.parts.settings);
}

void models_module::reload(const options& settings) {
  configured_.set(trust_of(settings.of<model_settings>()));
  announced_revision_ = unknown_revision;
}

std::vector<models_module::kind_ptr> models_module::kinds() const {
  const auto by_name = kinds_.get();
  std::vector<kind_ptr> out;
  out.reserve(by_name->size());
  for (const auto& [name, kind] : *by_name) out.push_back(kind);
  return out;
}

result<models_module::kind_ptr> models_module::kind_of(const std::string& name) const {
  const std::vector<kind_ptr> all = kinds();
  const auto found = std::ranges::find(all, name, &detail::model_kind::name);
  if (found != all.end()) return *found;
  return rejection({"this node runs no model '", name, "'", all.empty() ? "" : "; it runs ",
                    join(all, ", ", &detail::model_kind::name)});
}

version_chooser models_module::add_kind(detail::model_kind kind) {
  const auto added = std::make_shared<const detail::model_kind>(std::move(kind));
  version_chooser chooser = rollouts_.attach(added->name, added->own);
  kinds_.update([&](auto& by_name) { by_name[added->name] = added; });
  announced_revision_ = unknown_revision;
  announce_versions();
  rollouts_.load_active(added->name, loader_of(added));
  if (added->load_content) clean_content();
  return chooser;
}

result<catalogue> models_module::read(const std::vector<std::string>& names) const {
  catalogue out{.rules = configured()};
  if (!rollouts_.uses_store()) return out;
  const error problem = rollouts_.read_store([&](sql_connection& connection) {
    out = read_catalogue(connection, out.rules);
    for (const std::string& name : names) {
      const std::string version = rollouts_.plan_in(connection, name).active;
      out.active[name] = version.empty() ? std::string(configured_version) : version;
    }
  });
  if (problem) return problem;
  return out;
}

// If the store is down, the rollouts say so, and the next run tries again. Meanwhile a stricter
// configuration holds for the versions that are known.
void models_module::announce_versions() {
  const std::lock_guard hold(announce_lock_);
  const std::int64_t revision = rollouts_.revision();
  if (revision < 0 || announced_revision_.exchange(revision) == revision) return;
  const auto followers = followers_.get();
  std::vector<std::string> followed;
  std::ranges::transform(*followers, std::back_inserter(followed), &follower::name);
  if (result<catalogue> stored = read(followed)) {
    announced_.set(*std::move(stored));
  } else {
    announced_revision_ = unknown_revision;
    announced_.update([this](catalogue& known) { tighten(known.rules, configured()); });
  }
  const auto announced = announced_.get();
  for (const kind_ptr& kind : kinds()) {
    std::map<std::string, stored_version> models;
    for (const version_row& row : announced->versions) {
      if (row.name != kind->name || row.is_removed || !is_version_name(row.version)) continue;
      const result<manifest>& described = row.described;
      models[row.version] = described
                                ? stored_version{described->fingerprint(), described->quality(),
                                                 announced->rules.admit(*described).text}
                                : stored_version{.rejection = described.error().text};
    }
    rollouts_.announce(kind->name, models);
  }
}

version_loader models_module::loader_of(const kind_ptr& kind) const {
  return [this, kind](const std::string& version) -> std::optional<result<loaded_model>> {
    const result<model_version> verified = fetch(kind->name, version);
    if (verified) return load_version(*kind, {version, &verified->files});
    if (verified.error().code == errc::unavailable) return std::nullopt;  // The store is down.
    return result<loaded_model>(verified.error());
  };
}

result<model_listing> models_module::list(const std::string& name) const {
  const result<catalogue> stored = read();
  if (!stored) return stored.error();
  model_listing out{.requires_signatures = stored->rules.requires_new_signatures()};
  for (const version_row& row : stored->versions) {
    if (row.name == name) (row.is_removed ? out.removed : out.versions).push_back(row.version);
  }
  return out;
}

result<model_version> models_module::fetch(const std::string& name,
                                           const std::string& version) const {
  if (const auto kind = kind_of(name); kind && (*kind)->own && version == configured_version) {
    auto files = (*kind)->own->files();
    if (!files) return files.error();
    return model_version{name, version, *std::move(files)};
  }
  const result<catalogue> stored = read();
  if (!stored) return stored.error();
  return fetch_from(*stored, name, version);
}

result<model_version> models_module::fetch_from(const catalogue& stored, const std::string& name,
                                                const std::string& version) const {
  const result<manifest> described = stored.admitted(name, version);
  if (!described) return described.error();
  std::vector<std::string> contents;
  const error problem = rollouts_.read_store(
      [&](sql_connection& connection) { contents = read_files(connection, *described); });
  if (problem) return problem;
  auto files = stored.rules.verify(*described, std::move(contents));
  if (!files) return files.error();
  return model_version{name, version, *std::move(files), described->metadata};
}

error models_module::change(const std::string& subject, const order_note& note, const edit& apply) {
  error problem = rollouts_.change_source("model", subject, note, [&](sql_connection& connection) {
    return apply(connection, read_catalogue(connection, configured()));
  });
  if (!problem) announce_versions();
  return problem;
}

result<models_module::kind_ptr> models_module::admit_new(const model_version& model) const {
  const result<manifest> described = manifest::of(model);
  if (!described) return described.error();
  result<kind_ptr> kind = kind_of(model.name);
  if (!kind) return kind.error();
  const result<catalogue> before = read();
  if (!before) return before.error();
  if (auto problem = before->rules.admit_new(*described)) return problem;
  std::vector<std::string> contents;
  for (const model_file& file : model.files) contents.push_back(file.bytes);
  const result<model_files> verified = before->rules.verify(*described, std::move(contents));
  if (!verified) return verified.error();
  // It spares an upload and a trial that the transaction would reject.
  if (auto problem = check_history(*before, *described)) return problem;
  return kind;
}

error models_module::add(const model_version& model, const order_note& note) {
  const result<std::string> warning = add_with_warning(model, note);
  return warning ? error{} : warning.error();
}

result<std::string> models_module::add_with_warning(const model_version& model,
                                                    const order_note& note) {
  result<std::string> warning = try_and_store(model, note);
  // An order that the store has not confirmed may yet take effect.
  if (file_sets::is_listing(model.files) && (warning || warning.error().code != errc::unavailable))
    clean_content(sha256_of(model.files.front().bytes));
  return warning;
}

result<std::string> models_module::try_and_store(const model_version& model,
                                                 const order_note& note) {
  const result<kind_ptr> kind = admit_new(model);
  if (!kind) return kind.error();
  const result<manifest> described = manifest::of(model);
  const auto loaded =
      load_version(**kind, {.version = model.version, .files = &model.files, .is_trial = true});
  if (!loaded) return rejection({"this is no model for ", model.name, ": ", loaded.error().text});
  if (auto misfit = rollouts_.check_version(model.name, model.version, *loaded)) return misfit;
  if (auto problem = loaded->before_storing ? loaded->before_storing() : error{}) return problem;
  const error failure =
      change(model.name, note,
             [&](sql_connection& connection, const catalogue& stored) -> result<version_change> {
               if (auto problem = stored.rules.admit_new(*described)) return problem;
               if (auto problem = check_history(stored, *described)) return problem;
               write_version(connection, *described, model.files);
               return version_change{
                   "add", concat({model.version, " with the SHA-256 ",
                                  join(described->files, ", ", &manifest::file::sha256)})};
             });
  if (failure) return failure;
  return loaded->warning;
}

error models_module::remove(const std::string& name, const std::string& version,
                            const order_note& note) {
  if (const auto kind = kind_of(name); kind && (*kind)->check_removal) {
    if (auto problem = (*kind)->check_removal(version)) return problem;
  }
  error failure = change(
      name, note,
      [&](sql_connection& connection, const catalogue& stored) -> result<version_change> {
        const version_row* row = stored.find(name, version);
        if (row == nullptr || row->is_removed)
          return rejection({"the registry has no version ", version, " of ", name});
        const rollout_plan current = rollouts_.plan_in(connection, name);
        if (is_in_use(current, version))
          return rejection({version, " is active or in a rollout; roll it back first"});
        if (current.previous == version && row->described && !stored.rules.admit(*row->described))
          return rejection({"a rollback leads to ", version, "; remove it after the next rollout"});
        remove_version(connection, name, version);
        return version_change{"remove", version};
      });
  if (!failure) clean_content();
  return failure;
}

error models_module::trust_key(const std::string& text, const order_note& note) {
  const result<public_key> key = public_key::parse(text);
  if (!key) return key.error();
  if (!configured().keys.empty())
    return rejection({"models.trusted_keys is set, so only the configuration can add a key"});
  const std::string id = key_id_of(key->number);
  return change("keys", note,
                [&](sql_connection& connection, const catalogue& stored) -> result<version_change> {
                  const auto known = stored.rules.keys.find(id);
                  if (stored.rules.revoked.contains(id))
                    return rejection({"the key ", id, " is revoked for good"});
                  if (known != stored.rules.keys.end() && known->second != *key)
                    return rejection({"another trusted key has the id ", id});
                  write_key(connection, id, key->line(), false);
                  return version_change{"trust", id};
                });
}

error models_module::revoke_key(const std::string& id, const order_note& note) {
  const std::optional<std::string> normal = key_id_in(id);
  return change(
      "keys", note,
      [&](sql_connection& connection, const catalogue& stored) -> result<version_change> {
        if (!normal || !stored.rules.keys.contains(*normal))
          return rejection({"no trusted key has the id '", id, "'; `models list` shows them"});
        write_key(connection, *normal, stored.rules.keys.at(*normal).line(), true);
        return version_change{"revoke", *normal};
      });
}

error models_module::set_lowest_version(const std::string& name, const std::string& version,
                                        const order_note& note) {
  if (const auto kind = kind_of(name); !kind) return kind.error();
  if (!is_version_name(version) || !compare_versions(version, version))
    return rejection({"the lowest version must begin with numbers, such as 2 or 1.10"});
  return change(
      name, note,
      [&](sql_connection& connection, const catalogue& stored) -> result<version_change> {
        const trust raised{.lowest_versions = {{name, version}}};
        const rollout_plan current = rollouts_.plan_in(connection, name);
        for (const version_row& row : stored.versions) {
          if (row.name == name && is_in_use(current, row.version) &&
              raised.is_too_low({name, row.version})) {
            return rejection(
                {row.version, " is active or in a rollout; activate a higher version first"});
          }
        }
        write_lowest_version(connection, name, version);
        return version_change{"lowest", version};
      });
}

}  // namespace troupe::models

troupe::module_definition troupe::models_module() {
  auto module = define_module<models::models_module>("models")
                    .built_in()
                    .settings(detail::models_keys())
                    .needs("rollouts")
                    .tables(models::table_names(), models::migrations());
  for (const std::string& table : models::table_names()) module.keeps({{.name = table}});
  module.declaration().is_foundation = true;
  module.declaration().uses_store_on_demand = true;
  module.declaration().restore = std::make_shared<const restore_rules>(models::keep_revocations());
  return module;
}
