#include "runtime/drivers/cluster/direct_keys.hpp"

#include "runtime/drivers/cluster/key_runner.hpp"
#include "runtime/service/caller_list.hpp"
#include "runtime/service/service_metrics.hpp"

namespace troupe::cluster {

struct direct_call : keyed_request {
  std::shared_ptr<direct_keys> shards;
  direct_keys::target_ptr target;
  detail::outgoing_request sent;
  direct_keys::callback done;
  std::uint64_t key_hash = 0;
  std::shared_ptr<key_entry> entry;
  std::weak_ptr<const keyed_request> awaiting;
  time_point start;
  bool has_key = false;  // under the lock of its shard
};

namespace {

bool may_wait_in_shard(const direct_call& call) {
  const cluster_hub& hub = *call.target->hub;
  const direct_turns& turns = call.entry->direct;
  // Real threads with equal time limits arrive a little out of order.
  const duration slack = hub.simulated ? duration{0} : std::chrono::milliseconds(1);
  // Only the queue of the cluster's actor sheds.
  const duration wait = call.entry->waiting.turn_time() * std::ssize(turns.waiting);
  return wait <= (call.sent.deadline - call.start) / 8 && turns.last_deadline &&
         *turns.last_deadline <= call.sent.deadline + slack &&
         turns.waiting.size() < hub.settings.max_calls / 64 &&
         detail::awaiting_key::of_thread == nullptr &&
         !detail::or_defaults(call.sent.attributes).cancel.stop_possible();
}

void give_key_to(direct_call& call, const key_shards::access& shard) {
  key_entry& key = *call.entry;
  call.state = shard->lend_state(key);
  call.hold = key.hold;
  call.has_key = true;
  key.awaited_by.reset();
}

/// Frees the key if no call waits in the shard.
std::shared_ptr<direct_call> take_next_call(key_entry& key, const key_shards::access& shard,
                                            time_point now) {
  if (key.direct.waiting.empty()) {
    key.hold = 0;
    key.is_busy = false;
    key.direct.last_deadline.reset();
    return nullptr;
  }
  std::shared_ptr<direct_call> next = std::move(key.direct.waiting.front());
  key.direct.waiting.pop_front();
  next->start = now;
  give_key_to(*next, shard);
  return next;
}

/// Returns whether its next timer has another time.
bool apply_direct_change(key_entry& key, key_state& changed, error& problem) {
  if (key.is_dropped) {
    problem = {errc::unavailable, "the node has lost the key during the request"};
    return false;
  }
  const time_point due = first_due(key.state.timers);
  key.change_state(std::move(changed));
  return due != first_due(key.state.timers);
}

// If the cluster's actor does not run, it has dropped the key.
void report_to_table(const direct_call& call) {
  call.target->hub->post({[service = call.service, key = call.entry](cluster_state& state) {
    state.incoming().attend(service, key);
  }});
}

error check_direct_response(const direct_call& call, const keyed_response* keyed) {
  if (auto problem = check_keyed_response(keyed, call.request.get())) return problem;
  if (!keyed->state.sends.empty()) return missing_outbox();
  return keyed->state.bytes ? check_state_size(keyed->state, 0, call.target->hub->settings)
                            : error{};
}

}  // namespace

void direct_keys::send(const target_ptr& target, const std::string& key,
                       detail::outgoing_request request, callback done) {
  const auto call = std::make_shared<direct_call>();
  call->key = key;
  call->service = target->service;
  call->request = request.content;
  call->shards = shared_from_this();
  call->target = target;
  call->start = request.sent == time_point{} ? runners_->now() : request.sent;
  call->sent = std::move(request);
  call->done = std::move(done);
  call->key_hash = stable_hash(call->key);
  switch (admit(call)) {
    case admission::begins: return run(call);
    case admission::waits: return;
    case admission::detour: return detour(*call);
    case admission::other_node:
      return send_to_owner(target, call->key, call->sent, std::move(call->done));
  }
}

std::shared_ptr<key_entry> direct_keys::find_or_add(const access& shard, const std::string& key) {
  if (auto found = shard->find(key)) return found;
  if (++size_ <= max_keys_) return shard->add(key);
  --size_;
  return nullptr;
}

direct_keys::admission direct_keys::admit(const call_ptr& call) {
  const cluster_hub& hub = *call->target->hub;
  const access shard = of(call->key_hash);
  if (!shard->own) return admission::detour;
  if (!shard->own->includes(call->key_hash)) return admission::other_node;
  // Beyond half of the limit, priorities decide.
  if (detours_[call->key_hash % detours_.size()] > 0 ||
      2 * hub.open_calls->value() >= hub.settings.max_calls)
    return admission::detour;
  call->entry = find_or_add(shard, call->key);
  if (!call->entry) return admission::detour;
  key_entry& key = *call->entry;
  if (!key.waiting.empty() || (key.is_busy && !may_wait_in_shard(*call))) return admission::detour;
  if (has_idle_time_) shard->mark_as_used(key, call->start);
  hub.open_calls->add();
  key.direct.last_deadline =
      std::max(key.direct.last_deadline.value_or(time_point{}), call->sent.deadline);
  if (key.is_busy) {
    key.direct.waiting.push_back(call);
    return admission::waits;
  }
  give_key_to(*call, shard);
  if (detail::awaiting_key::of_thread != nullptr) {
    wire::Call link;
    link.set_key(call->key);
    call->awaiting = link_to_awaiting_key(link);
    key.awaited_by.reset(link.release_awaited_by());
  }
  return admission::begins;
}

void direct_keys::detour(direct_call& call) {
  const std::size_t index = call.key_hash % detours_.size();
  ++detours_[index];
  send_to_owner(
      call.target, call.key, call.sent,
      [shards = call.shards, index, done = std::move(call.done)](detail::any_result response) {
        --shards->detours_[index];
        if (done) done(std::move(response));
      });
}

void direct_keys::run(const call_ptr& call) {
  call->release = [this, running = call.get()] {
    error none;
    const succession steps = end_turn(*running, nullptr, none);
    if (steps.needs_table) report_to_table(*running);
    pass_on(steps);
  };
  detail::outgoing_request request = std::move(call->sent);
  request.content = detail::enclose<detail::key_envelope>(call->request, call);
  request.sent = call->start;
  runners_->send(std::move(request),
                 [this, call](detail::any_result response) { finish(*call, std::move(response)); });
}

void direct_keys::finish(direct_call& call, detail::any_result response) {
  const keyed_response* keyed = response ? detail::envelope_of<keyed_response>(*response) : nullptr;
  error problem = response ? check_direct_response(call, keyed) : std::move(response).error();
  key_state state = keyed == nullptr || problem ? key_state{} : keyed->state;
  const succession steps = end_turn(call, state.bytes ? &state : nullptr, problem);
  if (const auto job = call.awaiting.lock())
    job->depends_on_key = evidence_in(problem) == call_outcome::failed;
  const cluster_hub& hub = *call.target->hub;
  if (steps.needs_table) report_to_table(call);
  detail::invoke_callback(
      std::exchange(call.done, {}),
      keyed == nullptr || problem ? detail::any_result(std::move(problem)) : keyed->response,
      hub.log);
  pass_on(steps);
  hub.open_calls->remove();
}

direct_keys::succession direct_keys::end_turn(direct_call& call, key_state* changed,
                                              error& problem) {
  const time_point now = runners_->now();
  const access shard = of(call.key_hash);
  key_entry& key = *call.entry;
  succession steps;
  bool needs_table = is_failure_of_key(problem);
  if (needs_table) {
    ++key.direct.failures;
    key.direct.last_error = problem.code;
  }
  if (std::exchange(call.has_key, false)) {
    if (changed != nullptr) needs_table |= apply_direct_change(key, *changed, problem);
    if (problem.may_have_run) key.waiting.record_turn(now - call.start);
    key.busy_time += now - call.start;
    if (!key.direct.waiting.empty() &&
        (key.is_dropped || !shard->own || !shard->own->includes(call.key_hash)))
      steps.misrouted.swap(key.direct.waiting);
    steps.next = take_next_call(key, shard, now);
    needs_table |= !steps.next && (!key.waiting.empty() || !key.state.bytes);
  }
  steps.needs_table = needs_table && !std::exchange(key.direct.is_reported, true);
  return steps;
}

void direct_keys::pass_on(const succession& steps) {
  if (steps.next) run(steps.next);
  for (const call_ptr& call : steps.misrouted) {
    detour(*call);
    call->target->hub->open_calls->remove();
  }
}

}  // namespace troupe::cluster
