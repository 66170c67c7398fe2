// What a keeper of versions does with the groups of a node (runtime/include/troupe/module/versions.hpp).

#include <troupe/support/text.hpp>
#include <troupe/support/thread_priority.hpp>

#include <algorithm>
#include <stdexcept>

#include "messages/versions.hpp"
#include "runtime/service/calls/routed_versions.hpp"
#include "runtime/service/process/process_service.hpp"

namespace troupe {
namespace detail {
namespace {

void lower_priority(service_definition& definition) {
  definition.make_worker = [make = std::move(definition.make_worker)](worker_context& context) {
    set_thread_priority("nice");
    return make(context);
  };
  if (!definition.command) return;
  held_command lowered = *definition.command;
  lowered.has_low_priority = true;
  definition.command = std::make_shared<const held_command>(std::move(lowered));
}

/// Its versions are members of the outermost group, so one that gives up restarts nothing else.
class service_in_group final : public hosted_service {
 public:
  service_in_group(std::string name, std::shared_ptr<supervised_group> root,
                   std::shared_ptr<supervised_group> owner, service_definition definition,
                   std::shared_ptr<routed_service_client> client)
      : identity_(std::make_shared<const service_identity>(service_identity{
            std::move(name), definition.unoffered_codecs.request.type != nullptr})),
        root_(std::move(root)),
        owner_(std::move(owner)),
        definition_(std::move(definition)),
        client_(std::move(client)) {}

  [[nodiscard]] const std::string& name() const override { return identity_->name; }
  [[nodiscard]] const service_definition& definition() const override { return definition_; }
  [[nodiscard]] bool is_keyed() const override { return identity_->is_keyed; }

  [[nodiscard]] std::shared_ptr<const service_version> first_version() const override {
    return client_ ? local_version(definition_, {.client = client_->twin()}, {}) : nullptr;
  }

  void route_by(std::shared_ptr<version_router> router) override {
    if (!router || is_routed_.exchange(true))
      throw std::logic_error(concat({"'", name(), "' takes exactly one router of versions"}));
    if (!client_) return;
    client_->route_by(
        std::make_shared<routed_versions>(identity_, root_->environment().host, std::move(router)));
  }

  [[nodiscard]] result<service_definition> complete(service_definition version) const override {
    const service_options& first = options();
    service_options& own = version.options;
    if (const std::string named = own.version.value_or(""); !is_version_name(named))
      return error{errc::bad_input,
                   concat({"'", named, "' cannot be a version: ", plain_name_rule})};
    if (error problem = check_types(version)) return problem;
    version.name = definition_.name;
    if (version.inherits_options) {
      own.version = std::exchange(own, first).version;
      own.quality.reset();
    }
    own.objective = first.objective;
    own.isolated = is_isolated(version);
    // Any caller can pin a version, so none may lack what guards the service.
    own.rate_limit = first.rate_limit;
    for (const interceptor_definition& guard : first.interceptors) {
      if (std::ranges::count(own.interceptors, guard.name, &interceptor_definition::name) == 0)
        own.interceptors.push_back(guard);
    }
    if (own.warm_up.requests.empty()) own.warm_up = first.warm_up;
    return version;
  }

  [[nodiscard]] result<std::shared_ptr<const service_version>> start(service_definition version,
                                                                     version_use use) override {
    result<service_definition> whole = complete(std::move(version));
    if (!whole) return whole.error();
    const bool is_shadow = use == version_use::shadow;
    if (is_shadow && root_->environment().host->watch()) lower_priority(*whole);
    std::string member =
        concat({name(), is_shadow ? ".shadow@" : "@", whole->options.version.value_or("")});
    std::ranges::replace(member, '/', '.');
    result<version_branch> begun = root_->begin_branch(member, *owner_, *whole, is_shadow);
    if (!begun) return begun.error();
    return local_version(*whole, *std::move(begun), std::move(member));
  }

  [[nodiscard]] bool stop(const service_version& version) override {
    const reachable_version::contents& parts = reachable_version::parts_of(version);
    return root_->end_branch(parts.member, parts.client.get());
  }

  void reset_breaker(const service_version& version) override {
    const std::string& member = reachable_version::parts_of(version).member;
    const std::string path = concat({"services/", member.empty() ? name() : member});
    root_->visit_breakers([&](const std::string& service, breaker_gate& gate) {
      if (service != path) return;
      const breaker_state state = gate.status().view.state;
      if (state == breaker_state::open || state == breaker_state::half_open)
        gate.apply(breaker_order::reset);
    });
  }

  // Other nodes reach a version as the service "pricing@2.0".
  [[nodiscard]] bool offer(const service_version& version) override {
    const reachable_version::contents& parts = reachable_version::parts_of(version);
    if (!is_shared() || !parts.local.client || parts.service != identity_) return false;
    cluster().service_added(concat({"services/", name(), "@", parts.name}), parts.offered,
                            parts.local.client);
    return true;
  }

  void withdraw(const std::string& version) override {
    if (is_shared()) cluster().member_removed(concat({"services/", name(), "@", version}));
  }

  [[nodiscard]] std::vector<std::string> offered_versions() const override {
    std::vector<std::string> out;
    if (!is_shared()) return out;
    const std::string prefix = name() + '@';
    const cluster_view view = cluster().view();
    for (const cluster_member& member : view.members) {
      if (member.name == view.self || member.state != member_state::up) continue;
      for (const std::string& service : member.services) {
        if (service.starts_with(prefix) && is_version_name(service.substr(prefix.size())))
          out.push_back(service.substr(prefix.size()));
      }
    }
    return out;
  }

  [[nodiscard]] std::shared_ptr<const service_version> remote_version(
      const std::string& version) const override {
    if (!is_shared()) return nullptr;
    return std::make_shared<reachable_version>(reachable_version::contents{
        identity_, version,
        cluster().remote_client(concat({name(), "@", version}), definition_.codecs)});
  }

 private:
  [[nodiscard]] const group_observer& cluster() const { return *root_->environment().observer; }
  [[nodiscard]] bool is_shared() const {
    return client_ && cluster().view && definition_.codecs.is_serializable();
  }

  [[nodiscard]] error check_types(const service_definition& workers) const {
    // Only `add_keyed_version` gives workers these codecs, and only to a keyed service.
    const auto codecs =
        is_keyed() ? &service_definition::unoffered_codecs : &service_definition::codecs;
    const auto& [request, response] = definition_.*codecs;
    const service_codecs& added = workers.*codecs;
    if (request.type == nullptr || added.request.type == nullptr) {
      return {errc::bad_input,
              "a keyed service gets versions by add_keyed_version, and a singleton can have none"};
    }
    if (*request.type == *added.request.type && *response.type == *added.response.type) return {};
    return {errc::bad_input, concat({"a version of '", name(),
                                     "' must have its types for the request and the response"})};
  }

  [[nodiscard]] std::shared_ptr<const service_version> local_version(
      const service_definition& definition, version_branch branch, std::string member) const {
    const std::string named = definition.options.version.value_or("");
    reachable_version::contents parts{.service = identity_,
                                      .name = named.empty() ? std::string(default_version) : named,
                                      .client = branch.client,
                                      .local = std::move(branch),
                                      .member = std::move(member),
                                      .processes = root_->environment().processes};
    if (is_shared()) {
      parts.offered.options = definition.options;
      parts.offered.codecs = definition.codecs;
    }
    return std::make_shared<reachable_version>(std::move(parts));
  }

  const std::shared_ptr<const service_identity> identity_;
  const std::shared_ptr<supervised_group> root_;
  const std::shared_ptr<supervised_group> owner_;
  const service_definition definition_;
  const std::shared_ptr<routed_service_client> client_;
  std::atomic<bool> is_routed_ = false;
};

}  // namespace

std::shared_ptr<hosted_service> make_hosted_service(std::string name,
                                                    std::shared_ptr<supervised_group> root,
                                                    std::shared_ptr<supervised_group> owner,
                                                    service_definition definition,
                                                    std::shared_ptr<routed_service_client> client) {
  return std::make_shared<service_in_group>(std::move(name), std::move(root), std::move(owner),
                                            std::move(definition), std::move(client));
}

}  // namespace detail

void keep_versions(group& services, std::weak_ptr<version_keeper> keeper) {
  detail::version_keeping& versions = *services.implementation()->environment().versions;
  if (!versions.keeper.expired())
    throw std::logic_error("two modules keep the versions of services; list only one of them");
  versions = {std::move(keeper), services.implementation()};
}

std::shared_ptr<hosted_service> declare_service(const group& services, std::string name,
                                                service_definition model) {
  return detail::make_hosted_service(std::move(name), services.implementation(),
                                     services.implementation(), std::move(model), nullptr);
}

}  // namespace troupe
