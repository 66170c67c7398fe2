#include "runtime/cluster/entities/cluster_watches.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include "runtime/cluster/calls/cluster_client.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/distant_watches.hpp"

namespace troupe::cluster {
namespace {

using shared_client = std::shared_ptr<detail::service_client>;

constexpr std::size_t max_notice_bytes = 64U << 10U;  // of one watch, for all reasons

shared_client present_client(const shared_client& client) {
  shared_client current = client->current();
  return current ? current : client;
}

/// Null unless the notices for this watcher can leave from any member.
const cluster_client* as_portable(const shared_client& watcher) {
  const auto* const client = dynamic_cast<const cluster_client*>(watcher.get());
  return client != nullptr && client->called().codecs.is_serializable() ? client : nullptr;
}

detail::any_result notice_for(const detail::any_value& notice, const actor_down& down) try {
  const auto* const maker = detail::envelope_of<detail::notice_maker>(notice);
  return maker == nullptr ? notice : maker->make(down);
} catch (...) {
  return error{errc::crashed,
               "the function of `monitor` threw: " + text_of(std::current_exception())};
}

error add_notices(wire::Watch& record, const detail::codec& type, const detail::any_value& notice) {
  const auto* const maker = detail::envelope_of<detail::notice_maker>(notice);
  const bool is_named = type.has_message != nullptr;
  const std::string down_type = detail::down_message::GetTypeName();
  record.set_names_its_type(is_named);
  if (maker != nullptr && maker->is_actor_down &&
      (is_named ? type.has_message(down_type) : type.message_name == down_type))
    return {};
  const int last = maker == nullptr ? 0 : static_cast<int>(end_reason::absent);
  for (int reason = 0; reason <= last; ++reason) {
    const detail::any_result content =
        notice_for(notice, {record.watched().key(), static_cast<end_reason>(reason)});
    result<std::string> payload = content ? encode(type, *content) : content.error();
    if (!payload) return payload.error();
    record.add_notices(*std::move(payload));
  }
  if (record.ByteSizeLong() <= max_notice_bytes) return {};
  return {errc::too_large, "the notices of a watch across nodes have at most 64 KiB together"};
}

/// If the cluster's actor ends with it, a key gets `node_gone`, and a service nothing.
class watcher_on_node final : public local_watcher {
 public:
  /// For a key.
  explicit watcher_on_node(std::weak_ptr<detail::entity_cell> stand_in)
      : stand_in_(std::move(stand_in)) {}
  /// For a service.
  watcher_on_node(shared_client watcher, detail::any_value notice)
      : watcher_(std::move(watcher)), notice_(std::move(notice)) {}
  ~watcher_on_node() override {
    if (!stand_in_.expired()) end({{}, end_reason::node_gone}, {});
    if (watcher_)
      detail::run_off_links([kept = std::pair(std::move(watcher_), std::move(notice_))] {});
  }
  watcher_on_node(const watcher_on_node&) = delete;
  watcher_on_node& operator=(const watcher_on_node&) = delete;

  [[nodiscard]] bool has_cancelled() const override { return !watcher_ && stand_in_.expired(); }
  void notify(const actor_down& down, std::shared_ptr<void> under_way) override {
    end(down, std::move(under_way));
  }

 private:
  void end(const actor_down& down, std::shared_ptr<void> under_way) {
    detail::run_off_links([down, under_way = std::move(under_way),
                           stand_in = std::exchange(stand_in_, {}), watcher = std::move(watcher_),
                           notice = std::move(notice_)] {
      if (const std::shared_ptr<detail::entity_cell> cell = stand_in.lock())
        return detail::end_stand_in(*cell, detail::key_end::by(down.reason, down.problem));
      if (!watcher) return;
      detail::any_result content = notice_for(notice, down);
      const auto* const hosted = dynamic_cast<const detail::hosted_client*>(watcher.get());
      if (content) {  // The watcher counts a failure.
        std::ignore = watcher->post(*std::move(content), nullptr, detail::send_mode::if_alive);
      } else if (hosted != nullptr && hosted->losses()) {
        hosted->losses()->count(content.error());
      }
    });
  }

  std::weak_ptr<detail::entity_cell> stand_in_;
  shared_client watcher_;
  detail::any_value notice_;
};

void set_watcher(wire::Watch& record, const shared_client& watcher) {
  wire::Call& call = *record.mutable_watcher();
  call.set_service(std::string(watcher->address().name));
  call.set_key(std::string(watcher->key_name()));
  const cluster_client* const portable = as_portable(watcher);
  if (portable == nullptr) return;
  call.set_signature(portable->called().codecs.signature());
  call.set_target(portable->called().calls.member);
  call.set_to_spawned(portable->called().is_spawned);
}

// Nobody else would end a new key that never gets a message.
void await_first_message(detail::entity_cell& cell) {
  detail::local_keys& keys = cell.keys();
  const time_point due = keys.now() + std::chrono::minutes(1);
  detail::key_effects effects;
  keys.lifecycle().set_alarm(cell, due, effects);
  keys.ring_by(due);
}

void post_watch(const shared_hub& hub, new_watch added, const life_finder& find_life) {
  wire::Life& watched = *added.record.mutable_watched();
  if (find_life) find_life(watched);
  // No later message may end the actor before it has its life.
  if (watched.life() == 0 && !added.record.cancels())
    added.order_mark = hub->order()->add_mark(added.record.service(), watched.key(), {},
                                              send_order::mark_kind::lasting);
  hub->post_paced([kept = std::make_shared<new_watch>(std::move(added)),
                   counted = hub->count_post()](cluster_state& state) {
    state.watches().add(std::move(*kept));
  });
}

error hold_change(const shared_hub& hub, new_watch added, life_finder find_life) {
  detail::turn_output& output = *detail::turn_output::of_thread;
  if (output.gate) {
    if (!added.record.cancels()) added.record.set_id(random_life(*hub));
    added.change = std::make_shared<wire::Watch>(added.record);
  }
  const std::shared_ptr<wire::Watch> change = added.change;
  const std::shared_ptr<detail::lost_messages> losses = hub->losses_of(added.record.service());
  const error rejection =
      detail::hold_output([hub, losses, added = std::move(added),
                           find_life = std::move(find_life)](const error* problem) mutable {
        if (problem == nullptr) return post_watch(hub, std::move(added), find_life);
        if (problem != &detail::undone_request()) losses->count(*problem);
      });
  if (rejection) {
    losses->count(rejection);
  } else if (change) {
    output.has_watch = true;
    output.watch_changes.push_back(change);
  }
  return rejection;
}

error submit_watch(const shared_hub& hub, new_watch added, life_finder find_life) {
  if (detail::is_output_held()) return hold_change(hub, std::move(added), std::move(find_life));
  post_watch(hub, std::move(added), find_life);
  return {};
}

void find_spawned_life(const shared_hub& hub, const std::shared_ptr<detail::entity_cell>& cell,
                       wire::Life& life) {
  const std::uint64_t new_life = random_life(*hub);
  const std::scoped_lock hold(cell->lock);
  if (cell->exists()) {
    life.set_life(mark_life(hub, *cell, new_life));
  } else if (cell->is_closed) {
    set_end(life, cell->life->end);
  }
}

class hub_access final : public detail::actor_network {
 public:
  explicit hub_access(const shared_hub& hub) : hub_(hub), member_(hub->setup().identity.name) {}

  [[nodiscard]] const std::string& member() const override { return member_; }

  [[nodiscard]] detail::found_client client_of(
      const detail::actor_address& address, const detail::service_codecs& codecs) const override {
    const shared_hub hub = hub_.lock();
    if (!hub) return detail::missing_service();
    if (!codecs.is_serializable()) {
      return error{errc::bad_input,
                   concat({"the actor of '", address.service,
                           "' is not on this node, and its types cannot be sent to another: use "
                           "Protobuf messages, or give them to_proto and from_proto"})};
    }
    return shared_client(std::make_shared<cluster_client>(
        std::make_shared<cluster_client::target>(
            cluster_client::target{.hub = hub,
                                   .service = address.service,
                                   .codecs = codecs,
                                   .calls = {.member = address.member},
                                   .is_spawned = !address.member.empty()}),
        address.key));
  }

  [[nodiscard]] std::optional<error> watch(detail::entity_cell& watched,
                                           const shared_client& watcher,
                                           const detail::any_value& notice) const override {
    const shared_hub hub = hub_for(watched, watcher);
    if (!hub) return std::nullopt;
    wire::Watch record = record_of(watched);
    if (may_be_recorded(watcher)) {
      return start_watch(hub, std::move(record), watcher, notice,
                         std::bind_front(find_spawned_life, hub, watched.shared_from_this()));
    }
    if (detail::is_output_held()) return std::nullopt;
    const std::uint64_t new_life = random_life(*hub);
    detail::cell_lock hold(watched.lock);
    if (!watched.exists()) return std::nullopt;
    record.mutable_watched()->set_life(mark_life(hub, watched, new_life));
    hold.unlock();
    return start_watch(hub, std::move(record), watcher, notice);
  }

  void unwatch(const detail::entity_cell& watched, const shared_client& watcher) const override {
    if (const shared_hub hub = hub_for(watched, watcher))
      cancel_watch(hub, record_of(watched), watcher);
  }

 private:
  // Only the services of `add_spawned` are offered.
  [[nodiscard]] shared_hub hub_for(const detail::entity_cell& watched,
                                   const shared_client& watcher) const {
    const bool may_outlast_node =
        !watched.keys().setup().runners.make && as_portable(present_client(watcher)) != nullptr;
    return may_outlast_node ? hub_.lock() : nullptr;
  }
  [[nodiscard]] wire::Watch record_of(const detail::entity_cell& watched) const {
    wire::Watch record;
    record.set_service(watched.keys().name());
    record.set_member(member_);
    record.mutable_watched()->set_key(watched.name);
    return record;
  }

  const std::weak_ptr<const cluster_hub> hub_;
  const std::string member_;
};

}  // namespace

bool may_be_recorded(const shared_client& watcher) {
  return detail::is_output_held() && detail::turn_output::of_thread->gate &&
         as_portable(present_client(watcher)) != nullptr;
}

error start_watch(const shared_hub& hub, wire::Watch record, const shared_client& watcher,
                  const detail::any_value& notice, life_finder find_life) {
  const shared_client present = present_client(watcher);
  set_watcher(record, present);
  new_watch added{.record = std::move(record), .counted = hub->count_watch(max_watches)};
  if (!added.counted) {
    return caused_by(failure_cause::limit,
                     {errc::overloaded, "a node has at most 1,048,576 watches across the cluster"});
  }
  if (const cluster_client* const portable = as_portable(present)) {
    if (error problem = add_notices(added.record, portable->called().codecs.request, notice))
      return problem;
  } else if (const std::shared_ptr<detail::entity_cell> cell = present->key_in_memory()) {
    const auto stand_in =
        detail::watch_stand_in(*cell, added.record.service(), added.record.watched().key(), notice);
    if (!stand_in) return stand_in.error();
    added.local = std::make_shared<watcher_on_node>(*stand_in);
  } else {
    added.local = std::make_shared<watcher_on_node>(present, notice);
  }
  return submit_watch(hub, std::move(added), std::move(find_life));
}

void cancel_watch(const shared_hub& hub, wire::Watch record, const shared_client& watcher) {
  const shared_client present = present_client(watcher);
  if (const auto cell = as_portable(present) == nullptr ? present->key_in_memory() : nullptr)
    return detail::unwatch_stand_ins(*cell, record.service(), record.watched().key());
  set_watcher(record, present);
  record.set_cancels(true);
  // A rejection counts as a lost message.
  std::ignore = submit_watch(hub, {.record = std::move(record), .counted = hub->count_watch()}, {});
}

// For a key of the cluster, `node_gone` may be a move. A review finds out.
std::uint64_t mark_life(const shared_hub& hub, detail::entity_cell& cell, std::uint64_t new_life) {
  if (const detail::life_mark* const known = detail::key_watches::mark_of(cell)) return known->life;
  if (new_life == 0) return 0;
  if (!cell.is_alive && !cell.is_busy()) await_first_message(cell);
  detail::life_mark& mark = detail::key_watches::add_mark(cell);
  mark.life = new_life;
  mark.report_end = [weak = std::weak_ptr(hub)](const detail::entity_cell& actor,
                                                std::uint64_t life, const detail::key_end& end) {
    const shared_hub alive = weak.lock();
    if (!alive || (!actor.is_spawned && end.reason == end_reason::node_gone)) return;
    wire::Life ended;
    ended.set_key(actor.name);
    ended.set_life(life);
    set_end(ended, end);
    alive->post_paced([service = actor.keys().name(), ended = std::move(ended)](
                          cluster_state& state) { state.lives().announce_end(service, ended); });
  };
  return new_life;
}

std::uint64_t random_life(const cluster_hub& hub) {
  request_id id;
  trace_id trace;
  hub.host()->assign_ids(id, trace);
  return mix(trace.high, trace.low) | 1U;
}

void set_end(wire::Life& life, const detail::key_end& end) {
  constexpr std::size_t max_text_bytes = 1000;
  life.mutable_end()->set_reason(static_cast<std::uint32_t>(end.reason));
  error problem = end.problem_or_none();
  problem.text.resize(std::min(problem.text.size(), max_text_bytes));
  if (problem) *life.mutable_end()->mutable_problem() = failure(problem);
}

std::shared_ptr<const detail::actor_network> make_actor_network(const shared_hub& hub) {
  return std::make_shared<hub_access>(hub);
}

}  // namespace troupe::cluster
