#include "runtime/modules/rollouts/code_source.hpp"

#include <troupe/process.hpp>
#include <troupe/store.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <fstream>

#include "runtime/modules/rollouts/message_changes.hpp"

namespace troupe::rollouts {
namespace {

// The next build of a program finds its way to the service as this one has.
std::vector<std::string> arguments_of_node() {
  std::vector<std::string> arguments;
  std::ifstream line("/proc/self/cmdline", std::ios::binary);
  for (std::string word; std::getline(line, word, '\0');) arguments.push_back(word);
  if (!arguments.empty()) arguments.erase(arguments.begin());
  return arguments;
}

error check_type_names(const process_hello& service, const process_hello& version) {
  if (version.request_type == service.request_type &&
      version.response_type == service.response_type)
    return {};
  return {errc::bad_input, concat({"it takes ", version.request_type, " and gives ",
                                   version.response_type, ", but the service takes ",
                                   service.request_type, " and gives ", service.response_type})};
}

result<service_definition> define_executable(const hosted_service& service,
                                             const process_command& command, const logger& log) {
  const detail::service_codecs& codecs = service.definition().codecs;
  const process_hello own = detail::hello_of(codecs);
  if (own.request_type.empty() || own.response_type.empty()) {
    return error{errc::bad_input,
                 "the types of the service cannot cross to a process; use messages of Protobuf"};
  }
  const duration start_time = service.options().start_time;
  const result<process_hello> hello = probe_process(
      command, service.name(), start_time > duration{0} ? start_time : std::chrono::seconds(10));
  if (!hello) return hello.error();
  if (error problem = check_type_names(own, *hello)) return problem;
  if (!own.schema.empty() && !hello->schema.empty() && &check_fields != nullptr) {
    if (error problem = check_fields(own, *hello)) return problem;
  } else if (!own.schema.empty() || !hello->schema.empty() || &check_fields == nullptr) {
    log.warn(
        "messages_not_compared",
        {{"service", service.name()},
         {"executable", command.executable},
         {"reason", "a side has no schema; both need rollouts_module() and troupe::protobuf"}});
  }
  service_definition workers = detail::define_process(service.name(), codecs, command, {});
  workers.takes_batches = hello->takes_batches;
  return workers;
}

// It has the SHA-256 of the folder's listing. The number is that of the format.
std::string deployed_setting(const std::string& service, const std::string& version) {
  return concat({"troupe.rollouts.deployed1.", service, ".", version});
}

}  // namespace

struct code_source::follower {
  void tick() const {
    for (const std::shared_ptr<const hosted_service>& service : source.versions_.hosted()) {
      source.announce(service->name());
      source.load_wanted(*service);
      source.watch_loaded(*service);
    }
  }
  void operator()(const success& /*never_sent*/) const {}

  code_source& source;
};

code_source::code_source(const module_context& node, version_table& versions,
                         const std::vector<std::string>& folders)
    : node_(node),
      versions_(versions),
      folders_(folders,
               std::filesystem::path(node.find<durable_store>().settings().file).parent_path()),
      arguments_(arguments_of_node()) {}

void code_source::start(group& services) {
  keeper_.start(node_, services, "rollouts-code", {.period = std::chrono::milliseconds(200)},
                [this](worker_context&) { return follower{*this}; });
}

std::map<std::string, code_entry> code_source::entries_of(const hosted_service& service) const {
  std::map<std::string, code_entry> entries = folders_.list(service.name());
  const bool has_loader = loaders_.get()->contains(service.name());
  // A module may yet call `take_folders`, and a rejection would fail a rollout that runs.
  if (!has_loader && !node_.has_started())
    std::erase_if(entries, [](const auto& named) { return named.second.is_folder; });
  for (auto& [version, entry] : entries) {
    if (entry.is_folder && !has_loader)
      entry.rejection = concat({entry.path.native(), " is a folder; put the executable there"});
    if (service.is_keyed())
      entry.rejection = "a keyed service or a singleton cannot run in other processes";
  }
  return entries;
}

void code_source::announce(const std::string& service) {
  const std::shared_ptr<const hosted_service> hosted = versions_.hosted(service);
  if (!hosted) return;
  const std::lock_guard hold(listing_lock_);
  std::map<std::string, stored_version> found;
  for (const auto& [version, entry] : entries_of(*hosted))
    found[version].rejection = entry.rejection;
  versions_.set_code(service, std::move(found));
}

error code_source::record_deployed(const std::string& service,
                                   const std::vector<std::string>& versions) const {
  if (!node_.cluster() || !versions_.hosted(service)) return {};
  const plan current = versions_.view().services[service].current;
  std::map<std::string, code_entry> entries = folders_.list(service);
  for (const std::string& version : versions) {
    if (!entries[version].is_folder || role_of(current, version) != "standby") continue;
    const result<std::string> sha256 = folders_.sha256_of(entries[version]);
    if (!sha256) return sha256.error();
    if (error problem = node_.find<durable_store>().set_setting(deployed_setting(service, version),
                                                                *sha256, "program"))
      return problem;
  }
  return {};
}

// Code also loads while the store is down. The members then still compare their files with each other.
error code_source::check_is_deployed(const std::string& service, const std::string& version,
                                     const fixed_code& folder) const {
  if (!node_.cluster()) return {};
  const result<stored_value> deployed =
      node_.find<durable_store>().setting(deployed_setting(service, version));
  if (!deployed || !deployed->value || *deployed->value == folder.sha256) return {};
  return {errc::bad_input,
          concat({"it has other files than were deployed as ", version, " (SHA-256 ",
                  folder.sha256.substr(0, 12), ", and not ", deployed->value->substr(0, 12),
                  "); copy those here, or give these another name"})};
}

void code_source::load_active(const std::string& service) {
  const std::shared_ptr<const hosted_service> hosted = versions_.hosted(service);
  if (!hosted || folders_.list(service).empty()) return;
  announce(service);
  versions_.load_active(service, [&] { load_wanted(*hosted); });
}

void code_source::take_folders(const std::string& service,
                               const file_sets::served_versions::loader& load) {
  loaders_.update([&](auto& by_service) { by_service[service] = load; });
  load_active(service);
}

result<file_sets::fixed_code_ptr> code_source::open(const std::string& service,
                                                    const std::string& version) const {
  const code_entry entry = folders_.list(service)[version];
  if (!entry.rejection.empty()) return error{errc::bad_input, entry.rejection};
  if (!entry.is_folder) return error{errc::bad_input, "rollouts.code_folders has no such folder"};
  return folders_.fix(entry);
}

void code_source::load_wanted(const hosted_service& service) {
  const std::lock_guard hold(loading_lock_);
  versions_.load_wanted(service.name(), version_origin::code,
                        [&](const std::string& version) { return load(service, version); });
}

void code_source::watch_loaded(const hosted_service& service) {
  const std::lock_guard hold(loading_lock_);
  for (auto& named : known_[service.name()]) {
    const std::string& version = named.first;
    known_code& known = named.second;
    bool is_loaded = false;
    versions_.if_in_use(service.name(), [&](const versioned_service& versions) {
      is_loaded = versions.is_loaded(version);
      known.has_run = known.has_run || versions.is_ready(version);
    });
    if (!is_loaded) known.code = nullptr;
    if (!known.code) continue;
    const std::uint64_t stamp = folders_.stamp_of(folders_.list(service.name())[version]);
    if (std::exchange(known.stamp, stamp) == stamp) continue;
    node_.parts.log.warn(
        "code_changed",
        {{"service", service.name()},
         {"version", version},
         {"reason", stamp == 0 ? "its files are gone or rejected" : "its files were replaced"},
         {"effect", "the workers keep the code that was loaded, until the node restarts"}});
  }
}

// A file that changes meanwhile is still being written, or the workers might get other code than was checked.
std::optional<result<loaded_model>> code_source::load(const hosted_service& service,
                                                      const std::string& version) {
  const std::map<std::string, code_entry> entries = entries_of(service);
  const auto found = entries.find(version);
  if (found == entries.end() || !found->second.rejection.empty()) return std::nullopt;
  const code_entry& entry = found->second;
  const std::uint64_t stamp = folders_.stamp_of(entry);
  const result<std::shared_ptr<const fixed_code>> code = folders_.fix(entry);
  if (!code) return code.error();
  std::map<std::string, known_code>& known = known_[service.name()];
  const bool has_run = known.contains(version) && known.at(version).has_run;
  if (has_run && known.at(version).sha256 != (*code)->sha256) {
    return error{errc::bad_input,
                 concat({entry.path.native(), " is not the code that this node has run as ",
                         version, "; give it another name"})};
  }
  if (const error stale =
          entry.is_folder ? check_is_deployed(service.name(), version, **code) : error{})
    return error{stale.code, concat({entry.path.native(), ": ", stale.text})};
  result<service_definition> workers =
      entry.is_folder
          ? loaders_.get()->at(service.name())(version, *code)
          : define_executable(service, {.executable = (*code)->path, .arguments = arguments_},
                              node_.parts.log);
  if (folders_.stamp_of(entry) != stamp) return std::nullopt;
  if (!workers)
    return error{errc::bad_input, concat({entry.path.native(), ": ", workers.error().text})};
  known[version] = {.sha256 = (*code)->sha256,
                    .stamp = stamp,
                    .code = *code,
                    .has_run = has_run || !entry.is_folder};
  node_.parts.log.info("code_loaded", {{"service", service.name()},
                                       {"version", version},
                                       {"path", entry.path.native()},
                                       {"sha256", (*code)->sha256}});
  return loaded_model{*std::move(workers)};
}

http_route code_folders_route(const std::vector<std::string>& folders) {
  const auto list_folders = [folders](const http_request&, const http_responder& respond) {
    nlohmann::json body{{"code_folders", nlohmann::json::array()}};
    for (const std::string& folder : folders)
      body["code_folders"].push_back(std::filesystem::absolute(folder).native());
    respond({.body = body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n'});
  };
  return {.path = "/v1/rollouts/folders",
          .name = "rollouts",
          .description = "Returns the folders from which this node takes new code.",
          .handler = list_folders};
}

}  // namespace troupe::rollouts
