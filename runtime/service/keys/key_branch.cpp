#include "runtime/service/keys/key_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/spawn_on.hpp>
#include <troupe/support/text.hpp>

#include "runtime/service/calls/service_job.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/worker_loop.hpp"
#include "runtime/service/worker_pool.hpp"

namespace troupe::detail {
namespace {

class key_alarm_state {
 public:
  using handle = caf::typed_actor<caf::reacts_to<wake_atom>, caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "key_alarm";

  key_alarm_state(handle::pointer self, std::weak_ptr<local_keys> keys, actor_clock time)
      : self_(self), keys_(std::move(keys)), time_(std::move(time)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
  ~key_alarm_state() {
    if (const auto keys = keys_.lock()) keys->attach(nullptr);
  }
  key_alarm_state(const key_alarm_state&) = delete;
  key_alarm_state& operator=(const key_alarm_state&) = delete;

  handle::behavior_type make_behavior() {
    if (const auto keys = keys_.lock()) keys->attach(caf::actor_cast<caf::actor>(self_));
    tick();
    return {[this](wake_atom) { tick(); },
            [this](tick_atom) {
              alarm_.rang(time_.now(self_));
              tick();
            }};
  }

 private:
  void tick() {
    const std::shared_ptr<local_keys> keys = keys_.lock();
    if (!keys) return;
    const time_point due = keys->tick();
    if (const auto delay = alarm_.set(due, keys->now(), std::chrono::milliseconds(1)))
      time_.send_after(self_, *delay, tick_atom::value);
  }

  handle::pointer self_;
  const std::weak_ptr<local_keys> keys_;
  const actor_clock time_;
  alarm alarm_;
};

std::shared_ptr<loop_group> loops_for(const service_options& options,
                                      const service_connections& connections) {
  service_host& host = *connections.host;
  const service_environment& node = connections.node;
  if (host.has_seams() || !frees_slots(options) ||
      options.worker_count() < host.system().scheduler().num_workers()) {
    return std::make_shared<loop_group>(
        options.worker_count(), options.blocking ? nullptr : host.watch(), node.open_requests);
  }
  std::call_once(node.loops->is_made, [&] {
    node.loops->group = loop_group::on_pool(host.system(), host.watch(), node.open_requests);
  });
  return node.loops->group;
}

}  // namespace

void add_key_gauges(telemetry::metrics& metrics, const std::string& service,
                    const std::shared_ptr<local_keys>& keys) {
  const auto add = [&](const char* name, const char* help, auto read) {
    const auto value = [weak = std::weak_ptr(keys), read] {
      const std::shared_ptr<local_keys> alive = weak.lock();
      return static_cast<double>(alive ? read(*alive) : 0);
    };
    metrics.observable_gauge(name, help, value, {{"service", service}});
  };
  if (!keys || !keys->setup().stores()) {
    add("troupe_service_keys", "Keys whose state is only in the memory of this node",
        [](local_keys& all) { return all.lifecycle().alive(); });
  }
  add("troupe_service_key_messages", "Messages that wait in the mailboxes of keys",
      [](local_keys& all) { return all.turns().waiting(); });
}

std::shared_ptr<local_keys> open_keys(const service_definition& definition,
                                      const service_connections& connections,
                                      std::shared_ptr<routed_service_client> runners) {
  if (!definition.keys) return nullptr;
  const tree_parts& parts = connections.host->parts();
  std::vector<std::string> worker_paths;
  for (std::uint32_t number = 1; number <= definition.options.worker_count(); ++number)
    worker_paths.push_back(concat({connections.path, "/workers/", worker_pool::worker_id(number)}));
  const auto keys = std::make_shared<local_keys>(
      local_keys::dependencies{.path = connections.path,
                               .setup = definition.keys,
                               .host = connections.host,
                               .runners = std::move(runners),
                               .open_in_node = connections.node.open_requests,
                               .log = parts.log,
                               .chain = connections.policies.chain,
                               .worker_paths = std::move(worker_paths),
                               .loops = loops_for(definition.options, connections)},
      definition.options);
  if (const auto watcher = connections.host->watch()) watcher->add_calls(keys);
  if (const std::shared_ptr<breaker_gate>& breaker = connections.policies.breaker) {
    breaker->call_at_closing([weak = std::weak_ptr(keys)] {
      if (const auto alive = weak.lock()) alive->permits().end_pauses();
    });
  }
  std::vector<std::shared_ptr<success_tally>> tallies;
  for (const lane_slot& slot : keys->scheduler().slots()) tallies.push_back(slot.successes);
  connections.policies.metrics->add_tallies(std::move(tallies));
  connections.calls->serve_keys(
      [scheduler = keys->scheduler().shared_from_this()] { return scheduler->suspended(); });
  return keys;
}

worker_lanes lanes_of_worker(const service_options& options, const service_connections& connections,
                             const std::string& id) {
  const std::shared_ptr<local_keys> keys = connections.keys.lock();
  if (!keys) return {};
  std::vector<lane_slot>& slots = keys->scheduler().slots();
  const auto slot =
      std::ranges::find(slots, concat({connections.path, "/workers/", id}), &lane_slot::path);
  if (slot == slots.end()) return {};
  return {.make =
              [weak = connections.keys, &slot = *slot,
               settings = lane_options::of(options, frees_slots(options), connections.spans)] {
                std::shared_ptr<local_keys> alive = weak.lock();
                return alive ? make_worker_lane(std::move(alive), slot, settings) : nullptr;
              },
          .publish =
              [weak = connections.keys, &slot = *slot](const caf::actor& handle) {
                if (const auto alive = weak.lock()) slot.handle.set(handle);
              }};
}

key_owner::key_owner(std::shared_ptr<local_keys> keys)
    : keys_(std::move(keys)), client_(make_key_client(keys_)) {
  add_key_gauges(*keys_->parts().host->parts().readable_metrics, keys_->parts().path, keys_);
  keys_->parts().runners->self()->set_client(client_);
}

void key_owner::close() const { keys_->close(); }

supervision::supervised_child key_alarm_child(const tree_parts& parts,
                                              const std::weak_ptr<local_keys>& keys) {
  return leaf_child(parts, "keys", [keys](spawn_context& context) {
    return spawn_worker<actor_base<key_alarm_state>>(context, placement::pool, keys,
                                                     context.environment->time);
  });
}

}  // namespace troupe::detail
