// The parts of `version_table` and `rollouts_module` that sources of versions use
// (runtime/include/troupe/module/version_source.hpp).

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>

#include "messages/versions.hpp"
#include "runtime/modules/rollouts/rollouts_module.hpp"

namespace troupe::rollouts {
namespace {

// An exception would end the keeper of the source in each tick, and the rollout would never learn why.
std::optional<result<loaded_model>> load_or_fail(const version_loader& load,
                                                 const std::string& version) try {
  return load(version);
} catch (...) {
  return error{errc::bad_input, troupe::text_of(std::current_exception())};
}

}  // namespace

void version_table::load_wanted(const std::string& name, version_origin origin,
                                const version_loader& load) {
  std::vector<std::string> wanted;
  if_in_use(name, [&](const versioned_service& versions) { wanted = versions.to_load(origin); });
  for (const std::string& version : wanted) {
    std::optional<result<loaded_model>> loaded = load_or_fail(load, version);
    if (!loaded) continue;
    if_in_use(name, [&](versioned_service& versions) {
      versions.provide(version, *std::move(loaded), clock_->now());
    });
    apply();
  }
}

// If the active version is broken, the second round loads the previous one.
void version_table::load_active(const std::string& name,
                                const std::function<void()>& load_missing) {
  for (int round = 0; round < 2; ++round) {
    apply();
    load_missing();
    const std::shared_ptr<const hosted_service> service = hosted(name);
    wait_for_branches(name, service ? service->options().start_time : duration{0});
  }
}

void version_table::set_code(const std::string& name, std::map<std::string, stored_version> files) {
  const std::lock_guard hold(lock_);
  if (const auto found = services_.find(name); found != services_.end())
    found->second.versions.set_code(std::move(files));
}

std::vector<std::shared_ptr<const hosted_service>> version_table::hosted() const {
  const std::lock_guard hold(lock_);
  std::vector<std::shared_ptr<const hosted_service>> all;
  all.reserve(services_.size());
  for (const auto& [name, each] : services_) all.push_back(each.versions.hosted());
  return all;
}

std::shared_ptr<const hosted_service> version_table::hosted(const std::string& name) const {
  const std::lock_guard hold(lock_);
  const auto found = services_.find(name);
  return found == services_.end() ? nullptr : found->second.versions.hosted();
}

version_chooser rollouts_module::attach(const std::string& service,
                                        const std::optional<own_model>& own) {
  version_chooser chooser = own ? versions_->add_own_model(service, *own) : nullptr;
  versions_->with_service(service, [](versioned_service& versions) { versions.set_models({}); });
  return chooser;
}

void rollouts_module::announce(const std::string& service,
                               const std::map<std::string, stored_version>& versions) {
  for (const auto& [version, stored] : versions) {
    if (!is_version_name(version))
      throw std::invalid_argument(
          concat({"'", version, "' cannot be a version: ", plain_name_rule}));
  }
  versions_->if_in_use(service, [&](versioned_service& target) { target.set_models(versions); });
  versions_->apply();
}

error rollouts_module::check_version(const std::string& service, const std::string& version,
                                     const loaded_model& loaded) const {
  error misfit;
  versions_->if_in_use(service, [&](const versioned_service& versions) {
    misfit = versions.check_model(version, loaded);
  });
  return misfit;
}

void rollouts_module::load_wanted(const std::string& service, const version_loader& load) {
  versions_->load_wanted(service, version_origin::registry, load);
}

void rollouts_module::load_active(const std::string& service, const version_loader& load) {
  versions_->load_active(service, [&] { load_wanted(service, load); });
}

void rollouts_module::take_folders(const std::string& service, const folder_loader& load) {
  take_versions(service, [load](const std::string&, const file_sets::fixed_code_ptr& code) {
    return load(code->path);
  });
}

void rollouts_module::take_versions(const std::string& service, const loader& load) {
  if (code_) code_->take_folders(service, load);
}

result<file_sets::fixed_code_ptr> rollouts_module::open_version(const std::string& service,
                                                                const std::string& version) const {
  if (!code_) return error{errc::bad_config, "this node has no rollouts.code_folders"};
  return code_->open(service, version);
}

void rollouts_module::describe_version(const std::string& service, const std::string& version,
                                       const file_sets::version_contents& contents) {
  versions_->if_in_use(service,
                       [&](versioned_service& target) { target.describe(version, contents); });
}

void rollouts_module::note_files(const std::string& service, const std::string& version,
                                 const detail::version_files& files) {
  versions_->if_in_use(service,
                       [&](versioned_service& target) { target.note_files(version, files); });
}

void rollouts_module::watch_contents(const std::string& service,
                                     const detail::content_watcher& watcher) {
  versions_->if_in_use(service, [&](versioned_service& target) { target.watch_contents(watcher); });
  versions_->apply();
}

void rollouts_module::note_data_origin(const std::string& service, const std::string& version,
                                       const std::string& origin) {
  versions_->if_in_use(
      service, [&](versioned_service& target) { target.note_data_origin(version, origin); });
}

std::string rollouts_module::serving_version(const std::string& service) const {
  std::string version;
  versions_->if_in_use(service,
                       [&](const versioned_service& target) { version = target.serving(); });
  return version;
}

void rollouts_module::watch_first_version(const std::string& service,
                                          const std::function<std::string()>& warning) {
  versions_->if_in_use(service, [&](versioned_service& target) { target.watch_first(warning); });
}

version_source_handle::role_map rollouts_module::roles() const {
  role_map out;
  for (const auto& [name, service] : versions_->view().services) {
    const plan& current = service.current;
    std::vector<std::string> named = current.latest.versions;
    named.insert(named.end(), {current.primary, current.previous});
    for (const std::string& version : named) {
      const std::string_view role = role_of(current, version);
      if (!version.empty() && role != "standby") out[name][version] = role;
    }
  }
  return out;
}

rollout_plan rollouts_module::plan_in(sql_connection& connection,
                                      const std::string& service) const {
  plan found = read_plan(connection, service).value_or(plan{});
  if (!found.latest.is_open()) found.latest = {};
  return {found.primary, found.previous, found.latest.versions, found.latest.options.kind,
          found.withdrawn};
}

error rollouts_module::change_source(std::string_view kind, const std::string& subject,
                                     const order_note& note, const source_order& work) {
  return give_order(note, [&](sql_connection& connection) -> error {
    const result<version_change> happened = work(connection);
    if (!happened) return happened.error();
    raise_revision(connection);
    record_change(connection, kind, subject, {happened->action, happened->detail}, &note, random());
    return {};
  });
}

}  // namespace troupe::rollouts
