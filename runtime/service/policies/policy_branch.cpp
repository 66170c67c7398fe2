#include "runtime/service/policies/policy_branch.hpp"

#include <troupe/module/configured_children.hpp>
#include <troupe/module/external_request.hpp>

#include <utility>

#include "actors/breaker/circuit_breaker_actor.hpp"
#include "runtime/interceptors/response_shard.hpp"

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::interceptors::cache_miss)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::interceptors::miss_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::interceptors::keys_invalidated)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::interceptors::tier_reply)

namespace troupe::detail {

namespace {

std::shared_ptr<const void> count_as_open_request(const std::shared_ptr<open_request_count>& open) {
  open->add();
  return {open.get(), [open](const void*) { open->remove(); }};
}

class response_shard_state {
 public:
  using handle = caf::typed_actor<
      caf::reacts_to<interceptors::cache_miss>, caf::reacts_to<interceptors::miss_ended>,
      caf::reacts_to<interceptors::keys_invalidated>, caf::reacts_to<interceptors::tier_reply>>;
  static constexpr const char* name = "response_shard";

  response_shard_state(handle::pointer self, std::shared_ptr<interceptors::response_cache> cache,
                       const std::shared_ptr<open_request_count>& open_in_node, actor_clock time)
      : self_(self),
        time_(std::move(time)),
        shard_(std::move(cache), std::bind_front(send, self->address(), open_in_node)) {}

  void list_held(held_resources& held) const { held.add("lookups", shard_.open_misses()); }

  handle::behavior_type make_behavior() {
    catch_up();
    return {[this](const interceptors::cache_miss& missed) { shard_.receive(missed, catch_up()); },
            [this](const interceptors::miss_ended& ended) { shard_.receive(ended, catch_up()); },
            [this](const interceptors::tier_reply& reply) { shard_.receive(reply, catch_up()); },
            [this](const interceptors::keys_invalidated& invalidated) {
              catch_up();
              shard_.receive(invalidated);
            }};
  }

 private:
  static void send(const caf::actor_addr& address,
                   const std::shared_ptr<open_request_count>& open_in_node,
                   interceptors::shard_message message) {
    if (auto* const invalidated = std::get_if<interceptors::keys_invalidated>(&message))
      invalidated->stop_delay = count_as_open_request(open_in_node);
    const auto alive = caf::actor_cast<caf::strong_actor_ptr>(address);
    const auto wrap = [](auto& content) {
      return caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, std::move(content));
    };
    if (alive) alive->enqueue(std::visit(wrap, message), current_unit(*alive->home_system));
  }

  time_point catch_up() {
    const time_point now = time_.now(self_);
    shard_.apply_invalidations(now);
    return now;
  }

  handle::pointer self_;
  const actor_clock time_;
  interceptors::response_shard shard_;
};

resilience::circuit_breaker::options breaker_options(const service_breaker& rules) {
  resilience::circuit_breaker::options out;
  out.window.calls = rules.calls;
  out.minimum_calls = rules.minimum_calls;
  out.failure_threshold = rules.failure_threshold;
  out.slow_threshold = rules.slow_call > duration{0} ? rules.slow_threshold : 2;  // > 1: never
  out.slow_call = rules.slow_call > duration{0} ? rules.slow_call : duration::max();
  out.open_time = rules.open_time;
  out.probes = rules.probes;
  return out;
}

supervised_child breaker_child(const tree_parts& parts, const service_breaker& rules,
                               const service_connections& connections) {
  const auto& gate = connections.policies.breaker;
  // The handlers of a breaker never hang, so each incarnation has ended before the next one gets this.
  const auto breaker = std::make_shared<resilience::circuit_breaker>(breaker_options(rules));
  gate->publish(breaker->status(connections.host->now()));
  const auto on_change = [gate, breaker, host = connections.host, log = parts.log,
                          path = connections.path](const auto& change) {
    resilience::log_change(log, path, change);
    gate->publish(breaker->status(host->now()));
  };
  auto child = leaf_child(parts, "breaker", [gate, breaker, on_change](spawn_context& context) {
    using state = resilience::circuit_breaker_state;
    return spawn_worker<actor_base<state>>(context, placement::pool,
                                           state::dependencies{.breaker = breaker,
                                                               .metrics = gate->metrics(),
                                                               .on_change = on_change,
                                                               .time = context.environment->time});
  });
  child.publish = std::bind_front(&breaker_gate::attach, gate);
  return child;
}

}  // namespace

supervised_child policy_branch(const tree_parts& parts, const service_options& options,
                               const service_connections& connections) {
  supervisor_plan plan{leaf_rules(parts, strategy::one_for_one), {}, {}};
  if (connections.policies.breaker)
    plan.children.push_back(breaker_child(parts, options.breaker, connections));
  if (const auto& cache = connections.policies.cache) {
    const std::shared_ptr<open_request_count>& open = connections.node.open_requests;
    plan.children.push_back(leaf_child(parts, "cache", [cache, open](spawn_context& context) {
      return spawn_worker<actor_base<response_shard_state>>(context, placement::pool, cache, open,
                                                            context.environment->time);
    }));
  }
  return supervisor_child("policies", std::move(plan));
}

}  // namespace troupe::detail
