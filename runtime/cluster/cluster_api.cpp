// The functions of the public interface (runtime/include/troupe/cluster.hpp).

#include <troupe/cluster.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/process.hpp>
#include <troupe/support/text.hpp>

#include "runtime/cluster/calls/cluster_client.hpp"
#include "runtime/cluster/cluster_module.hpp"
#include "runtime/cluster/entities/clustered_keys.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_module.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe {
namespace {

using cluster::wire::Offer;

std::vector<module_definition> with_cluster(std::vector<module_definition> modules,
                                            when_unconfigured mode) {
  if (!has_module(modules, "cluster")) modules.push_back(cluster_module(mode));
  if (!has_module(modules, "store")) modules.push_back(store_module());
  return modules;
}

const std::shared_ptr<cluster::cluster_hub>& running_hub(const cluster::cluster_module& module) {
  if (!module.is_enabled())
    throw std::logic_error("this node needs cluster.listen or cluster.join for this");
  return module.hub();
}

std::shared_ptr<cluster::lease_slot> make_slot(const std::string& name,
                                               const cluster::cluster_hub& hub) {
  return std::make_shared<cluster::lease_slot>(name, hub.store(),
                                               [host = hub.host()] { return host->now(); });
}

detail::service_definition as_runners(detail::service_definition definition,
                                      const detail::service_codecs& codecs) {
  definition.work_id = [](const detail::any_value&) { return std::uint64_t{0}; };
  definition.unoffered_codecs = codecs;
  return definition;
}

auto key_runners(const detail::key_runner_setup& setup) {
  return [setup](worker_context&) { return detail::make_key_runner(setup); };
}

// The workers are added without codecs, so the service is not offered before its caller has completed it.
cluster::local_service add_runners(cluster::cluster_module& module,
                                   detail::service_definition definition,
                                   const detail::service_codecs& codecs, Offer::Kind kind) {
  const auto name = definition.name;
  const auto front =
      module.services().implementation()->add_service(as_runners(std::move(definition), codecs));
  auto added = *module.hub()->desired()->services.at(name);
  using target = cluster::cluster_client::target;
  const auto own = std::make_shared<cluster::cluster_client>(
      std::make_shared<target>(target{.hub = module.hub(),
                                      .service = name,
                                      .codecs = codecs,
                                      .calls = {.deadline = added.client->deadline()}}));
  module.keep_own_client(name, own);
  added.client->self()->set_client(own);
  added.all_keys = detail::keys_of(*front);
  if (kind == Offer::KEYED_IN_MEMORY) added.keys = added.all_keys;
  added.codecs = codecs;
  added.offer.set_kind(kind);
  added.offer.set_signature(codecs.signature());
  return added;
}

// Until the cluster's actor has opened the keys, messages go through it, and a whole burst would follow the first of them.
void await_open_keys(const cluster::cluster_hub& hub) {
  const auto has_run = std::make_shared<awaited_value<bool>>();
  if (!hub.setup().simulated &&
      hub.post({[has_run](cluster::cluster_state&) { has_run->set(true); }}))
    std::ignore = has_run->wait_until(hub.now() + std::chrono::milliseconds(100));
}

class installing_module final : public node_module {
 public:
  installing_module(const module_context& node, cluster_simulation::installer install)
      : cluster_(node.find<cluster_handle>()), install_(std::move(install)) {}
  void add_services(group& services) override { install_(services, cluster_); }

 private:
  cluster_handle& cluster_;
  cluster_simulation::installer install_;
};

}  // namespace

template cluster_handle& detail::find_module<cluster_handle>(const module_list&);

std::vector<module_definition> detail::with_installer(std::vector<module_definition> modules,
                                                      cluster_simulation::installer install) {
  modules.push_back(
      define_module<installing_module>("program", std::move(install)).needs("cluster"));
  return with_cluster(std::move(modules), when_unconfigured::cluster_of_one);
}

std::shared_ptr<detail::service_client> detail::client_for_key(const service_client& client,
                                                               std::string key) {
  if (is_worker_process()) throw std::logic_error("an isolated worker cannot call for_key");
  return dynamic_cast<const cluster::cluster_client&>(client).for_key(std::move(key));
}

cluster_node::cluster_node(options settings, const std::vector<module_definition>& modules)
    : cluster_node(std::move(settings), modules, unconfigured::cluster_of_one) {}

cluster_node::cluster_node(options settings, const std::vector<module_definition>& modules,
                           unconfigured mode)
    : node(std::move(settings), with_cluster(modules, mode)),
      cluster_handle(find_module<cluster::cluster_module>()) {}

std::shared_ptr<detail::service_client> cluster_handle::make_client(
    const std::string& name, detail::service_codecs codecs, const call_options& calls) const {
  if (is_worker_process()) return detail::client_across_border(name, codecs);
  const auto& hub = running_hub(module_);
  const auto desired = hub->desired();
  const auto* local = desired->find(name);
  if ((calls.cancels_if_local || !calls.member.empty()) && !codecs.is_serializable()) {
    throw std::invalid_argument(
        concat({"the service '", name,
                "': cancels_if_local and member need types that can be sent to another node"}));
  }
  if (local == nullptr && !codecs.is_serializable()) {
    throw std::invalid_argument(
        concat({"the service '", name,
                "' does not run on this node, and its types cannot be sent to another: use "
                "Protobuf messages, or give them to_proto and from_proto"}));
  }
  if (local != nullptr && !cluster::have_same_types(local->codecs, codecs) &&
      local->offer.signature() != codecs.signature()) {
    throw std::invalid_argument(
        concat({"the service '", name, "' has other types for its request or its response"}));
  }
  using target = cluster::cluster_client::target;
  return std::make_shared<cluster::cluster_client>(std::make_shared<target>(
      target{.hub = hub, .service = name, .codecs = std::move(codecs), .calls = calls}));
}

detail::found_client cluster_handle::client_at(std::string_view address,
                                               const detail::service_codecs& codecs) const {
  if (is_worker_process())
    return error{errc::bad_input, "an isolated worker cannot reach the actors of its node"};
  return detail::client_at(*module_.services().implementation()->environment().names, address,
                           codecs);
}

void cluster_handle::add_keyed_service(const std::string& name, const keyed_options& settings,
                                       const detail::service_codecs& codecs,
                                       detail::keyed_factory make, detail::suspension_test suspends,
                                       bool declares_requests, const detail::keyed_class& worker) {
  if (is_worker_process()) return;
  auto& hub = *running_hub(module_);
  const auto shared = std::make_shared<cluster::clustered_keys>(
      hub.settings(),
      [known = hub.messages_of_members(), name, type = codecs.request](const std::string& bytes) {
        return known->decode_request(name, type, bytes);
      },
      settings.give_up_after);
  if (settings.recovery == key_recovery::store)
    hub.store().implementation()->require_own(store::data_kind::lease, name);
  // About as many as may wait for a key from other nodes, and some more, which take no slots.
  const std::size_t max_ahead = std::size_t{hub.settings().max_calls} * 15 / 32;
  auto added = add_runners(
      module_,
      detail::define_keys(name, codecs,
                          {.options = settings,
                           .runners = {.make = std::move(make),
                                       .encode = codecs.request.encode,
                                       .max_timers = settings.max_timers,
                                       .worker = worker},
                           .suspends = suspends,
                           .uses_all_threads = declares_requests,
                           .cluster = shared,
                           .max_ahead = max_ahead}),
      codecs,
      settings.recovery == key_recovery::store ? Offer::KEYED_IN_STORE : Offer::KEYED_IN_MEMORY);
  added.keys_in_cluster = shared;
  const cluster::key_limits defaults;
  added.limits = {
      .max_keys = settings.max_keys,
      .idle_time = settings.idle_time,
      .max_timers = settings.max_timers,
      .max_outbox = settings.max_outbox.value_or(defaults.max_outbox),
      .max_backlog = settings.max_backlog.value_or(defaults.max_backlog),
      .max_sends_in_row = settings.max_sends_in_row.value_or(defaults.max_sends_in_row),
      .give_up_after = settings.give_up_after,
      .pipelined_commits = settings.pipelined_commits.value_or(false),
      .max_remembered_bytes = settings.max_remembered_bytes.value_or(defaults.max_remembered_bytes),
      .count_rejection =
          [weak = std::weak_ptr(added.client)] {
            if (const auto client = weak.lock()) client->count_rejection();
          },
      .count_refusal =
          [weak = std::weak_ptr(added.client)](errc code) {
            if (const auto client = weak.lock()) client->count_refusal(code);
          }};
  hub.offer(std::move(added));
  if (settings.recovery == key_recovery::empty) await_open_keys(hub);
}

void cluster_handle::add_version_of_keys(const std::string& name, const std::string& version,
                                         const detail::service_codecs& codecs,
                                         detail::keyed_factory make,
                                         const detail::keyed_class& worker) {
  if (is_worker_process()) return;
  const auto desired = running_hub(module_)->desired();
  const cluster::local_service* first = desired->find(name);
  if (first == nullptr || !cluster::is_keyed(first->offer))
    throw std::invalid_argument(concat({"there is no keyed service '", name, "'; add it first"}));
  module_.services().implementation()->add_version(
      as_runners({.name = name,
                  .options = {.version = version},
                  .make_worker = key_runners({.make = std::move(make),
                                              .encode = codecs.request.encode,
                                              .max_timers = first->limits.max_timers,
                                              .worker = worker}),
                  .inherits_options = true},
                 codecs));
}

void cluster_handle::add_singleton_service(const std::string& name, service_options settings,
                                           const detail::service_codecs& codecs,
                                           detail::singleton_factory make) {
  if (is_worker_process()) return;
  auto& hub = *running_hub(module_);
  hub.store().implementation()->require_own(store::data_kind::lease, name);
  const auto slot = make_slot(name, hub);
  const auto make_runner = [make = std::move(make), slot](worker_context&) {
    return cluster::make_singleton_runner(make, slot);
  };
  settings.blocking = true;
  settings.breaker.enabled = false;  // It would also reject the notice that the lease has ended.
  auto added = add_runners(module_,
                           {.name = name,
                            .options = settings,
                            .make_worker = make_runner,
                            .on_hang = [slot] { slot->give_up(); }},
                           codecs, Offer::SINGLETON);
  if (added.concurrency != 1) {  // The configuration may have changed the options.
    module_.services().remove(name);
    throw std::invalid_argument(
        concat({"the singleton '", name, "' must have one worker, which is blocking"}));
  }
  added.lease = slot;
  hub.offer(std::move(added));
}

void cluster_handle::every_in_cluster(time_limit interval, const std::string& name,
                                      std::function<void(const lease&)> task) {
  if (is_worker_process()) return;
  const duration period = interval.value;
  auto& hub = *running_hub(module_);
  hub.store().implementation()->require_own(store::data_kind::lease, name);
  const auto slot = make_slot(name, hub);
  // Each run takes a second lease that lasts for the period, so the database decides when the next is due.
  // An attempt whose response was lost is repeated under the same owner, which the database allows.
  const auto period_lease =
      concat({name, ":every-", std::to_string(period / std::chrono::milliseconds(1)), "ms"});
  auto run_if_due = [period, period_lease, slot, shared = hub.store(), host = hub.host(),
                     task = std::move(task), due = hub.now()]() mutable {
    const auto held = host->now() < due ? nullptr : slot->borrow();
    if (!held) return;
    const auto run_id = concat(
        {std::to_string(held->fencing()), "-", std::to_string(due.time_since_epoch().count())});
    if (!shared.acquire(period_lease, run_id, period)) return;
    due = host->now() + period;
    task(*held);
  };
  module_.services().every(std::min<duration>(period / 20, std::chrono::seconds(1)), name,
                           std::move(run_if_due));
  cluster::local_service added{.offer = {}, .lease = slot};
  added.offer.set_service(name);
  added.offer.set_kind(Offer::SINGLETON);
  added.offer.set_signature("of a periodic task");
  hub.offer(std::move(added));
}

cluster_view cluster_handle::view() const { return *module_.hub()->view(); }

bool cluster_handle::wait_until(const std::function<bool(const cluster_view&)>& condition,
                                time_limit max_time) const {
  if (is_worker_process()) return true;  // The node has waited, and gone on to the `add`.
  const auto& hub = *module_.hub();
  return hub.wait_for_view(detail::deadline_after(hub.now(), max_time), condition);
}

void cluster_handle::drain() {
  running_hub(module_)->change_desired(
      [](cluster::desired_state& desired) { desired.draining = true; });
}

void cluster_handle::resume() {
  running_hub(module_)->change_desired([](cluster::desired_state& desired) {
    desired.draining = desired.leave_deadline.has_value();
  });
}

durable_store cluster_handle::store() const {
  auto& hub = *module_.hub();
  if (!hub.desired()->uses_store)
    hub.change_desired([](cluster::desired_state& desired) { desired.uses_store = true; });
  return hub.store();
}

}  // namespace troupe
