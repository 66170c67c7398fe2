#include "runtime/cluster/cluster_module.hpp"

#include <troupe/module/configured_children.hpp>
#include <troupe/support/text.hpp>

#include "runtime/cluster/calls/cluster_client.hpp"
#include "runtime/cluster/cluster_actor.hpp"
#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/cluster/cluster_routes.hpp"
#include "runtime/cluster/cluster_thread.hpp"
#include "runtime/cluster/entities/cluster_watches.hpp"
#include "runtime/cluster/entities/pending_privacy.hpp"
#include "runtime/cluster/membership/member_file.hpp"
#include "runtime/cluster/membership/store_monitor.hpp"
#include "runtime/cluster/simulated_actor.hpp"
#include "runtime/cluster/transport/cluster_secret.hpp"
#include "runtime/service/calls/await_none.hpp"
#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_module.hpp"
#include "runtime/shared/state_folder.hpp"
#include "runtime/store/store_module.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

constexpr duration goodbye_time = 500ms;  // for the members to confirm that this node has left

// Existing links keep their sessions, so nothing is interrupted. After an error the old files stay in use.
error read_certificate(cluster_hub& hub, telemetry::metrics& metrics) {
  const auto loaded = load_credentials(hub.settings(), hub.setup().identity.name);
  if (!loaded) return loaded.error();
  if (loaded->hash == hub.desired()->credentials.hash) return {};
  hub.change_desired([&](desired_state& desired) { desired.credentials = *loaded; });
  certificate_expiry(metrics).Set(static_cast<double>(loaded->expiry_seconds));
  hub.log().info("certificate_loaded", {{"file", hub.settings().certificate_file}});
  return {};
}

void throw_if(const error& problem) {
  if (problem) throw std::runtime_error(problem.text);
}

// For a node that listens.
void read_state_folder(hub_setup& setup, const options& settings, const logger& log) {
  if (settings.cluster.certificate_file.empty()) {
    result<std::string> secret = load_secret(settings.cluster, state_folder(), log);
    if (!secret) throw std::runtime_error(secret.error().text);
    setup.secret = *std::move(secret);
  }
  if (!must_remember_members(settings)) return;
  setup.members = std::make_shared<member_file>(state_folder(), settings.cluster.name,
                                                setup.identity.address, log);
}

// Nodes with certificates may be on different hosts, which do not share the default file.
bool may_share_store(const options& settings) {
  return !settings.store.postgresql.empty() || settings.cluster.certificate_file.empty();
}

// "services/shop/pricing" is known as "shop/pricing".
std::string service_name_of(const std::string& path) { return path.substr(path.find('/') + 1); }

// A hit in a cache needs no worker, and a batch takes the calls that wait. A rate limit counts on each node by itself.
bool gains_by_spilling(const service_options& options) {
  return options.cache.time_to_live == duration{0} && options.batch.max_size == 1 &&
         options.rate_limit.total == 0 && options.rate_limit.per_caller == 0;
}

// Other members can watch its actors even if they cannot send to them.
void offer_spawned(local_service& added, const detail::service_definition& definition) {
  added.codecs = definition.unoffered_codecs;
  added.spawned = detail::keys_of(*added.client->self()->client());
  added.offer.set_kind(wire::Offer::SPAWNED);
  added.offer.set_signature(added.codecs.is_serializable() ? added.codecs.signature()
                                                           : "of local messages");
}

void add_service(const std::shared_ptr<cluster_hub>& hub, const detail::service_roster* roster,
                 const std::string& path, const detail::service_definition& definition,
                 std::shared_ptr<detail::routed_service_client> client) {
  const auto& options = definition.options;
  local_service added{
      .offer = {},
      .codecs = definition.codecs,
      .client = std::move(client),
      .concurrency = std::uint64_t{options.worker_count()} * detail::requests_per_worker(options)};
  for (const detail::service_roster::branch& listed : roster->branches()) {
    if (listed.client.lock() == added.client) added.calls = listed.calls.lock();
  }
  if (gains_by_spilling(options))
    added.spill_threshold = std::make_shared<std::atomic<double>>(local_service::never_spills);
  added.offer.set_service(service_name_of(path));
  added.offer.set_repeatable(options.max_attempts() > 1);
  added.offer.set_attempts(options.max_attempts_of_items());
  added.offer.set_deadline_ms(
      std::chrono::duration_cast<std::chrono::milliseconds>(options.deadline).count());
  if (definition.codecs.is_serializable()) added.offer.set_signature(definition.codecs.signature());
  if (definition.keys && !definition.keys->runners.make) offer_spawned(added, definition);
  hub->offer(std::move(added));
}

void withdraw_services(const std::shared_ptr<cluster_hub>& hub, const std::string& path) {
  const auto prefix = concat({service_name_of(path), "/"});
  hub->change_desired([&](desired_state& desired) {
    std::erase_if(desired.services, [&](const auto& named) {
      return concat({named.first, "/"}).starts_with(prefix);
    });
  });
}

error pass_invalidation(const std::shared_ptr<cluster_hub>& hub, const std::string& path,
                        const detail::any_value& request) {
  const auto desired = hub->desired();
  const local_service* local = desired->find(service_name_of(path));
  if (local == nullptr) return {};
  return invalidate_elsewhere(*hub, local->offer.service(), local->codecs, request);
}

std::shared_ptr<detail::service_client> client_of(const std::shared_ptr<cluster_hub>& hub,
                                                  const std::string& name,
                                                  const detail::service_codecs& codecs,
                                                  const std::string& member) {
  return std::make_shared<cluster_client>(
      std::make_shared<cluster_client::target>(cluster_client::target{
          .hub = hub, .service = name, .codecs = codecs, .calls = {.member = member}}));
}

// Keys outwait a member that does not respond, since the majority goes on without it. What else keeps a node from
// leaving, such as a lease or an outbox, is in the store.
bool may_finish_drain(const cluster_hub& hub) {
  const auto view = hub.view();
  if (view->partitioned || !view->problem.empty() || !hub.post({[](cluster_state&) {}}))
    return false;
  return view->keys > 0 ||
         (hub.store().status().problem.empty() &&
          std::ranges::count(view->members, member_state::suspect, &cluster_member::state) == 0);
}

bool has_left(const cluster_view& view) { return view.state == member_state::left; }

// Waits for as long as keys leave the node, or that may still happen.
void await_leaving(const cluster_hub& hub, time_point until) {
  for (time_point now = hub.now(); now < until;) {
    const std::uint64_t keys = hub.view()->keys;
    if (hub.wait_for_view(std::min(until, now + 1s), has_left)) return;
    const time_point before = std::exchange(now, hub.now());
    if (now == before) return;  // A simulated node that crashes does not wait.
    if (hub.view()->keys >= keys && !may_finish_drain(hub)) return;
  }
}

// Periodic tasks and versions do not count, nor do the services with which a node runs itself.
bool serves_only_shared_state(const desired_state& desired, const detail::service_roster& roster) {
  bool has_any = false;
  for (const auto& [name, service] : desired.services) {
    if (!service->client || name.find('@') != std::string::npos) continue;
    const bool is_application = name == "discovery" || name.starts_with("detection_");
    if (!is_application && roster.is_built_in(concat({"services/", name}))) continue;
    if (!needs_shared_store(service->offer)) return false;
    has_any = true;
  }
  return has_any;
}

// A member that has crashed without a link reports that by the store, at its next start.
bool may_miss_last_words(const cluster_hub& hub) {
  const auto view = hub.view();
  return hub.store().status().problem.empty() &&
         std::ranges::count(view->members, member_state::suspect, &cluster_member::state) > 0;
}

std::function<duration()> system_clock_of(
    const std::shared_ptr<detail::service_host>& host,
    const std::shared_ptr<detail::simulated_store>& simulated) {
  if (simulated)
    return [host, simulated] {
      return simulated->host_time() + detail::simulated_store::epoch - host->now();
    };
  if (host->parts().is_simulated) return [epoch = host->parts().simulated_epoch] { return epoch; };
  return [host] {
    // The thread may be paused between two readings.
    for (;;) {
      const time_point before = host->now();
      const duration since_1970 = std::chrono::system_clock::now().time_since_epoch();
      if (host->now() - before < 1ms) return since_1970 - before.time_since_epoch();
    }
  };
}

// A program that loads CAF's middleman itself has a cluster of one, also with `when_unconfigured::alone`.
bool runs_actors(const module_context& node) {
  const auto is_caf_module = [](const module_declaration* module) {
    return module->is_built_in && module->name == "caf";
  };
  const caf::actor_system& system = node.actors.system();
  return cluster_thread::is_in(system) || node.runtime->tree.surroundings().links ||
         (system.has_middleman() && std::ranges::none_of(node.declarations(), is_caf_module));
}

// It opens the socket of a node that listens.
std::shared_ptr<cluster_hub> make_hub(const module_context& node,
                                      std::shared_ptr<listening_socket>& socket) {
  const detail::tree_parts& parts = node.runtime->parts;
  const auto& surroundings = node.runtime->tree.surroundings();
  std::shared_ptr<detail::service_host> host = detail::make_threaded_host(*node.runtime);
  hub_setup setup{.simulated = surroundings.links,
                  .system_clock_offset = system_clock_of(host, surroundings.store),
                  .may_share_store = may_share_store(parts.settings)};
  auto addresses = setup.simulated ? node_addresses{} : read_addresses(parts.settings);
  if (!addresses) throw std::runtime_error(addresses.error().text);
  if (addresses->listen) {
    socket = std::make_shared<listening_socket>(*addresses->listen);
    addresses->listen = socket->address();
  }
  setup.addresses = *addresses;
  setup.identity = identity_of(parts.settings, addresses->listen);
  if (setup.simulated) {
    setup.identity.name = setup.simulated->name();
    setup.identity.address = setup.simulated->address();
  }
  if (socket) read_state_folder(setup, parts.settings, parts.log);
  return std::make_shared<cluster_hub>(parts, std::move(host), node.find<durable_store>(),
                                       std::move(setup));
}

void publish_start(cluster_hub& hub) {
  const hub_setup& setup = hub.setup();
  const node_identity& identity = setup.identity;
  const bool joins = setup.simulated || !setup.addresses.seeds.empty();
  const bool has_former_members = setup.members && !setup.members->get().addresses.empty();
  const serving_ability without_seeds =
      has_former_members ? serving_ability::awaiting_members : serving_ability::full;
  const auto state = joins ? member_state::joining : member_state::up;
  hub.publish({.self = identity.name,
               .address = identity.address,
               .state = state,
               .problem = joins ? "the node is starting" : "",
               .members = {{.name = identity.name,
                            .state = state,
                            .address = identity.address,
                            .version = identity.version}}},
              *hub.clock()->get(),
              {.ability = joins ? serving_ability::never_joined : without_seeds});
}

}  // namespace

// The factory of stored keys may keep the hub, as that of a topic does.
// NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
cluster_module::~cluster_module() {
  hub_->change_desired([](desired_state& desired) {
    std::erase_if(desired.services, [](const auto& named) {
      return named.second->offer.kind() == wire::Offer::KEYED_IN_STORE;
    });
  });
}

cluster_module::cluster_module(const module_context& node)
    : cluster_handle(*this),
      parts_(node.runtime->parts),
      is_enabled_(runs_actors(node)),
      hub_(make_hub(node, socket_)) {
  if (is_enabled_) node.find<store::store_module>().serve_cluster();
  if (node.find<store::store_module>().serves_modules())
    hub_->change_desired([](desired_state& desired) { desired.uses_store = true; });
  if (socket_) throw_if(read_certificate(*hub_, *parts_.readable_metrics));
  publish_start(*hub_);
  if (!is_enabled_) return;
  *parts_.cluster = [view = hub_->shared_view()] { return *view->get(); };
  *parts_.cluster_time = [clock = hub_->clock(), host = hub_->host()] {
    return wall_time_point(host->now().time_since_epoch() + clock->get()->offset());
  };
  monitor_ = std::make_shared<store_monitor>(hub_, node.parts.node_metrics,
                                             node.find<store::store_module>().node_id());
  *parts_.quarantine = hub_->quarantine();
  hub_->quarantine()->start(node.find<store::store_module>().blame());
}

group& cluster_module::services() const {
  if (services_ == nullptr)
    throw std::logic_error(
        "a module adds to the cluster in `add_services`, not in its constructor");
  return *services_;
}

detail::content_watcher cluster_module::publisher_for(const std::string& service) const {
  return [weak = std::weak_ptr(hub_), service](const std::vector<detail::loaded_content>& loaded) {
    std::vector<wire::Offer::Content> contents;
    for (const auto& [version, id, takes_calls, files] : loaded) {
      wire::Offer::Content& content = contents.emplace_back();
      content.set_version(version);
      content.set_id(id);
      content.set_takes_calls(takes_calls);
      content.set_files(files.hash);
      content.set_source(static_cast<wire::Offer::Content::Source>(files.source));
    }
    if (const std::shared_ptr<cluster_hub> hub = weak.lock())
      hub->change_desired([&](desired_state& desired) { desired.contents[service] = contents; });
  };
}

void cluster_module::add_services(group& root) {
  // What the program adds through the cluster is its own, and does not yield.
  services_ = std::make_unique<group>(root.implementation());
  if (!is_enabled_) return;
  const auto hub = hub_;
  const auto metrics = parts_.readable_metrics;
  auto own = root.add_group("cluster");
  constexpr worker_thread borrowed = worker_thread::borrowed;
  hub->set_threads(
      {.leases = blocking_pool(own, "cluster-leases", 1, {}, borrowed),
       .store = blocking_pool(own, "cluster-store",
                              std::max(2U, parts_.settings.store.connections) - 1, {}, borrowed),
       .dns = socket_ ? blocking_pool(own, "cluster-dns", 2, {}, borrowed) : blocking_pool()});

  auto links = leaf_child(
      parts_, "links", [hub, metrics, socket = socket_](supervision::spawn_context& context) {
        auto actor = hub->setup().simulated
                         ? spawn_simulated_actor(context, hub, metrics)
                         : spawn_cluster_actor(context.system, hub, metrics, socket.get());
        hub->set_actor(actor);
        return actor;
      });
  links.spec.restart_backoff.base = 100ms;  // The port is free again by then.
  own.implementation()->add_actor(std::move(links), std::make_shared<detail::actor_slot>());
  has_started_ = true;

  // The store logs and counts its failures itself.
  const auto catch_up = [hub, monitor = monitor_] {
    static_cast<void>(hub->store().recover());
    hub->quarantine()->maintain();
    if (may_miss_last_words(*hub)) hub->quarantine()->synchronize();
    monitor->tick();
  };
  own.every(1s, "outbox", catch_up, {.thread = borrowed});
  if (hub->desired()->credentials.context)
    own.every(10s, "certificate", [hub, metrics] { throw_if(read_certificate(*hub, *metrics)); },
              {.thread = borrowed});
  if (hub->setup().simulated || !hub->setup().addresses.seeds.empty()) {
    const auto look_up = [hub] {
      hub->change_desired([seeds = hub->setup().simulated ? hub->setup().simulated->seeds()
                                                          : resolve_seeds(hub->setup().addresses)](
                              desired_state& desired) { desired.seeds = seeds; });
    };
    own.every(2s, "seeds", look_up, {.first_after = 1ms, .thread = borrowed});
  }
  // The hub has a copy of these parts.
  *parts_.member_client = [weak = std::weak_ptr(hub)](const auto&... target) {
    return client_of(weak.lock(), target...);
  };
  root.implementation()->environment().names->set_cluster(make_actor_network(hub));
  *root.implementation()->environment().observer = {
      .service_added = std::bind_front(add_service, hub,
                                       &root.implementation()->environment().processes->roster),
      .member_removed = std::bind_front(withdraw_services, hub),
      .remote_client =
          [hub](const std::string& name, const detail::service_codecs& codecs) {
            return client_of(hub, name, codecs, {});
          },
      .view = *parts_.cluster,
      .invalidated = std::bind_front(pass_invalidation, hub)};
  if (socket_)
    hub->log().info("cluster_listening",
                    {{"name", hub->setup().identity.name},
                     {"address", hub->setup().identity.address},
                     {"open_to", hub->settings().ca_file.empty() ? "holders of its secret"
                                                                 : "certificates of its CA"}});
}

std::vector<http_route> cluster_module::routes() { return cluster_routes(hub_, is_enabled_); }

void cluster_module::reload(const options&) {
  if (const auto problem = socket_ ? read_certificate(*hub_, *parts_.readable_metrics) : error{}) {
    hub_->log().error("certificate_not_renewed", {{"reason", problem.text}});
  }
}

error cluster_module::check_readiness() const {
  const auto desired = hub_->desired();
  if (desired->draining) return {errc::stopping, "the node drains"};
  switch (hub_->report()->ability) {
    case serving_ability::never_joined:
      return {errc::unavailable, "the node has not joined its cluster yet"};
    case serving_ability::awaiting_members:
      return {errc::unavailable,
              "the node waits for its former members; `troupe cluster status` lists them, and "
              "`troupe cluster remove NAME` gives one up"};
    case serving_ability::awaiting_keys:
      return {errc::unavailable, "keys are moving from other nodes into the store"};
    case serving_ability::no_shared_state:
      if (!serves_only_shared_state(*desired,
                                    services().implementation()->environment().processes->roster))
        break;
      return {errc::unavailable,
              "all services of the node need the store and a majority of the cluster; see /health"};
    case serving_ability::full: break;
  }
  return {};
}

std::vector<component_health> cluster_module::health_report() const {
  if (!is_enabled_) return {};
  const auto view = hub_->view();
  const auto report = hub_->report();
  auto problem = view->problem;
  for (const auto& shown : view->members) {
    if (problem.empty() && shown.state == member_state::suspect)
      problem = concat({shown.name, " does not respond"});
  }
  if (problem.empty()) problem = join(report->ejections, "; ");
  auto [problems, pending_work] = monitor_->latest();
  problems.insert(problems.end(), {report->clock_problem, problem});
  problems.push_back(join(report->differences, "; "));
  std::erase(problems, "");
  std::vector<component_health> parts{
      {"cluster", problems.empty() ? health::healthy : health::degraded, join(problems, "; ")}};
  if (pending_work) parts.push_back(*pending_work);
  return parts;
}

void cluster_module::prepare_stop(time_point until) {
  if (!has_started_) return;
  const time_point now = hub_->now();
  hub_->change_desired([&](desired_state& desired) {
    desired.draining = true;
    desired.end_moves_by(now, until);
  });
  // The node accepts new requests meanwhile. What has not moved by then goes on moving during the drain.
  hub_->wait_for_view(now + std::min<duration>((until - now) / 2, 1s),
                      [](const cluster_view& view) { return view.drained; });
}

void cluster_module::close(time_point until) {
  if (!has_started_) return;
  hub_->begin_stop();
  if (hub_->host()->enter_nested()) {
    const detail::service_environment& node = services().implementation()->environment();
    detail::await_none(*hub_->host(), {hub_->open_calls().get(), node.open_requests.get()}, until);
  }
  const auto leave_by = [this](time_point deadline) {
    hub_->change_desired([&](desired_state& desired) { desired.leave_deadline = deadline; });
  };
  leave_by(until);
  await_leaving(*hub_, until);
  leave_by(hub_->now());
  hub_->wait_for_view(hub_->now() + goodbye_time, [&](const cluster_view& view) {
    return has_left(view) && view.connections == 0;
  });
}

}  // namespace troupe::cluster

troupe::module_definition troupe::cluster_module(when_unconfigured mode) {
  auto module = define_module<cluster::cluster_module>("cluster")
                    .built_in()
                    .settings(detail::cluster_keys())
                    .needs("store");
  module.alert({.name = "member_down",
                .meaning = "A member of the cluster does not respond",
                .values = {{"metric", "troupe_cluster_member_up"},
                           {"by", "member"},
                           {"operator", "<"},
                           {"threshold", "1"},
                           {"for", "30s"},
                           {"severity", "error"}},
                .yields = true});
  module.alert({.name = "store_went_back",
                .meaning = "The database has lost confirmed writes; /health names the period",
                .values = {{"metric", "troupe_cluster_loss_reports"},
                           {"threshold", "0"},
                           {"severity", "critical"}},
                .yields = true});
  module.alert({.name = "pending_work_stuck",
                .meaning = "Sends or due timers of keys have waited for two minutes",
                .values = {{"metric", "troupe_pending_work_age_seconds"},
                           {"by", "service,kind"},
                           {"threshold", "120"},
                           {"severity", "error"}},
                .yields = true});
  module.alert({.name = "pending_work_dead",
                .meaning = "Sends or timers of keys were refused or given up",
                .values = {{"metric", "troupe_pending_work_dead_letters"},
                           {"by", "service"},
                           {"threshold", "0"}},
                .yields = true});
  module.keeps(cluster::pending_work_data([](const module_context& node) {
    for (node_module* running : node.modules()) {
      if (const auto* own = dynamic_cast<cluster::cluster_module*>(running)) return own->hub();
    }
    throw std::logic_error("the node has no module 'cluster'");
  }));
  module.declaration().is_foundation = true;
  module.declaration().extend_system = [mode](const options& settings,
                                              caf::actor_system_config& config) {
    if (mode == when_unconfigured::cluster_of_one || settings.cluster.enabled())
      cluster::load_io_module(config);
  };
  return module;
}
