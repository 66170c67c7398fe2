#include "runtime/cluster/calls/cluster_client.hpp"

#include <troupe/support/text.hpp>

#include "actors/cluster/transport/link_stream.hpp"
#include "runtime/cluster/calls/cluster_send.hpp"
#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/entities/cluster_watches.hpp"
#include "runtime/cluster/entities/clustered_keys.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/key_commands.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::cluster {
namespace {

using response_callback = std::move_only_function<void(detail::any_result)>;

enum class destination : std::uint8_t {
  this_node,
  member_with_room,
  member_that_works,  // The calls fail on this node.
  any_member,         // This node is full, or drains.
  decided_by_cluster,  // This node lacks the service or its content, or the call has a key or a member.
};

// The workers are only looked at, under their lock, if the call has company and could leave.
destination destination_for(const local_service& local, const desired_state& desired,
                            const call_attributes& attributes) {
  if (local.standing->may_be_overruled(attributes.version)) return destination::decided_by_cluster;
  if (desired.draining) return destination::any_member;
  const std::uint64_t open = local.client->open_requests();
  if (open >= (local.calls ? local.calls->capacity() : local.concurrency) &&
      open >= desired.workers_of(local.offer.service()).capacity) {
    return destination::any_member;
  }
  if (!attributes.version.empty()) return destination::this_node;  // Others may lack it.
  if (local.is_resting() && local.standing->has_relief) return destination::member_that_works;
  const double threshold =
      local.spill_threshold ? local.spill_threshold->load() : local_service::never_spills;
  if (static_cast<double>(open) <= threshold) return destination::this_node;
  const service_workers workers = desired.workers_of(local.offer.service());
  return workers.are_busy && static_cast<double>(open) > threshold * workers.count
             ? destination::member_with_room
             : destination::this_node;
}

/// Gives an empty call everything but its payload.
void fill_call(wire::Call& call, const cluster_client::target& target, const std::string& key,
               const detail::outgoing_request& request) {
  const auto& attributes = detail::or_defaults(request.attributes);
  const auto priority = attributes.priority;
  call.set_service(target.service);
  call.set_signature(target.signature);
  if (!key.empty()) call.set_key(key);
  if (!target.calls.member.empty()) call.set_target(target.calls.member);
  call.set_to_spawned(target.is_spawned);
  call.set_request_id(request.id.value);
  call.set_trace_high(request.trace.high);
  call.set_trace_low(request.trace.low);
  set_origin(call, request.origin);
  if (!request.attributes) return;  // Protobuf allocates for an empty text, too.
  call.set_caller(attributes.caller);
  call.set_routing_key(attributes.routing_key);
  call.set_version(attributes.version);
  call.set_pins_as_guest(attributes.pins_as_guest && !attributes.version.empty());
  call.set_trace_state(attributes.trace_state);
  call.set_wants_version(attributes.receipt != nullptr);
  if (!attributes.idempotency_key.empty()) {
    call.mutable_identity()->set_idempotency_key(attributes.idempotency_key);
    call.mutable_identity()->set_accepts_changed_request(attributes.accepts_changed_request);
  }
  if (priority == call_priority::background) call.set_priority(wire::Call::BACKGROUND);
  if (priority == call_priority::urgent) call.set_priority(wire::Call::URGENT);
}

/// Whether the way to another node is to blame, and not the service there.
bool has_failed_on_the_way(const error& problem) {
  using enum failure_cause;
  return !problem.is_passed_on && (problem.code == errc::stopping || problem.cause == route ||
                                   problem.cause == link || problem.cause == conversion);
}

/// A request that is too large for a link, for example, must not make a passing fault final.
response_callback or_first_error(error first, response_callback done) {
  return [first = std::move(first), done = std::move(done)](detail::any_result second) mutable {
    if (second || !has_failed_on_the_way(second.error()) ||
        second.error().cause == failure_cause::link)
      return done(std::move(second));
    first.may_have_run |= second.error().may_have_run;
    done(std::move(first));
  };
}

/// A call that has left although this node would have served it.
struct spilled_call {
  std::shared_ptr<detail::routed_service_client> local;
  detail::outgoing_request request;
  bool is_repeatable = false;

  [[nodiscard]] bool claim_local_attempt(const error& problem) const {
    return has_failed_on_the_way(problem) && (is_repeatable || !problem.may_have_run) &&
           detail::claim_further_attempt(request.attributes);
  }
};

bool is_streamed(const detail::outgoing_request& request) {
  return request.attributes && request.attributes->stream;
}

/// For a streamed call. It is empty unless the reader is for the chunks of this service.
chunk_callback decoding_writer(const std::shared_ptr<const cluster_client::target>& target,
                               const detail::outgoing_request& request) {
  const std::shared_ptr<detail::chunk_sink>& sink = request.attributes->stream;
  const std::type_info* const type = target->codecs.response.type;
  const std::uint32_t attempt = sink->attempt();
  if (attempt == 0 || type == nullptr || *type != sink->type()) return {};
  return [target, sink, attempt, receipt = request.attributes->receipt, id = request.id](
             const wire::Chunk& chunk, const chunk_taken& taken) {
    const detail::any_result value = decode(target->codecs.response, chunk.payload());
    if (!value) return sink->abort(value.error());
    const auto name_version = [&] {
      if (receipt) *receipt = {chunk.version(), id};
    };
    // After an error the call is cancelled, or belongs to another attempt.
    static_cast<void>(sink->write(attempt, *value, taken, target->hub->log(), name_version));
  };
}

void deliver_reply(const cluster_client::target& target, const wire::Reply& reply, error problem,
                   const spilled_call* spilled, response_callback done) {
  detail::any_result response =
      problem ? std::move(problem) : decode(target.codecs.response, reply.payload());
  if (done && spilled != nullptr && !response && spilled->claim_local_attempt(response.error())) {
    return spilled->local->send(spilled->request,
                                [may_have_run = response.error().may_have_run,
                                 done = std::move(done)](detail::any_result second) mutable {
                                  if (second) return done(std::move(second));
                                  error reason = std::move(second).error();
                                  reason.may_have_run |= may_have_run;
                                  done(std::move(reason));
                                });
  }
  detail::deliver_response(std::move(done), std::move(response), target.hub->log());
}

/// If this thread sends `call` to a key for a coroutine of another key, notes that in both, and
/// returns the request of that coroutine.
std::weak_ptr<const detail::keyed_request> link_to_awaiting_key(wire::Call& call) {
  const auto awaiting = detail::take_awaiting_request();
  if (!awaiting || call.key().empty()) return {};
  ++awaiting->open_key_calls;
  call.set_allocated_awaited_by(key_hold_of(*awaiting).release());
  return awaiting;
}

/// They take a call of any size, unlike an entity, which may be on any member.
bool has_local_workers(const cluster_client::target& target) {
  const auto desired = target.hub->desired();
  const local_service* const local = desired->find(target.service);
  return local != nullptr && !can_be_watched(local->offer) && !is_keyed(local->offer);
}

void send_to_cluster(const std::shared_ptr<const cluster_client::target>& target,
                     const std::string& key, const detail::outgoing_request& request,
                     response_callback done, destination chosen,
                     const std::shared_ptr<const spilled_call>& spilled,
                     error local_rejection = {}) {
  recycled<call_request> owned = make_recycled<call_request>(SIZE_MAX);
  call_request& sent = *owned;
  std::string& payload = *sent.call.mutable_payload();
  error unsendable = append_encoded(target->codecs.request, request.content.get(), payload);
  if (!unsendable && payload.size() > target->hub->settings().message_limit_bytes &&
      !has_local_workers(*target))
    unsendable = check_message_size(*target->hub, payload.size());
  if (unsendable)
    return deliver_reply(*target, {}, detail::not_run(std::move(unsendable)), spilled.get(),
                         std::move(done));
  owned.get_deleter().bytes = payload.size() + key.size();
  using extra = resilience::retry_budget::extra;
  sent.deadline = request.deadline;
  if (!is_streamed(request)) sent.hedge_after = target->calls.hedge_after;
  if (target->calls.hedges_as_retries) sent.hedge_budget = extra::retry;
  sent.cancels_if_local = target->calls.cancels_if_local;
  sent.runs_locally = chosen != destination::decided_by_cluster;
  sent.prefers_local = chosen == destination::this_node;
  sent.spills = chosen == destination::member_with_room;
  sent.uses_routing_key = target->uses_routing_key;
  if (local_rejection) sent.local_rejection = std::move(local_rejection);
  if (request.attributes) sent.cancel = request.attributes->cancel;
  if (is_streamed(request)) sent.on_chunk = decoding_writer(target, request);
  wire::Call& call = sent.call;
  fill_call(call, *target, key, request);
  const auto awaiting = link_to_awaiting_key(call);
  auto spans = hop_spans::start(target->hub->traces(), request.trace, call);
  // The attributes may hold what forwards a cancellation.
  sent.done = [target, spans, awaiting, spilled, attributes = request.attributes, id = request.id,
               caller =
                   detail::watched_callback(target->hub->watch().get(), request.deadline,
                                            std::move(done))](const wire::Reply& reply) mutable {
    auto problem = error_in(reply);
    if (const auto job = awaiting.lock()) job->end_key_call(problem);
    if (spans) spans->finish(problem.code);
    auto callback = caller.take();
    // Without a callback, the caller has had its response, and may use the receipt again.
    if (callback && attributes && attributes->receipt) *attributes->receipt = {reply.version(), id};
    deliver_reply(*target, reply, std::move(problem), spilled.get(), std::move(callback));
  };
  sent.observer = std::move(spans);
  target->hub->call(std::move(owned));
}

/// Returns the key if the memory of this node may have it.
const std::string* key_kept_here(const local_service* local, const cluster_client::target& target,
                                 const std::string& own_key, const call_attributes& attributes) {
  if (local == nullptr || !local->keys || !have_same_types(local->codecs, target.codecs) ||
      !target.calls.member.empty() || target.calls.cancels_if_local) {
    return nullptr;
  }
  const std::string& key =
      own_key.empty() && target.uses_routing_key ? attributes.routing_key : own_key;
  return key.empty() || key.size() > incoming_calls::max_key_bytes ? nullptr : &key;
}

bool has_stateless_workers(const local_service* local, const detail::service_codecs& codecs) {
  return local != nullptr && local->offer.kind() == wire::Offer::STATELESS &&
         have_same_types(local->codecs, codecs);
}

void send_to_this_node(const std::shared_ptr<const cluster_client::target>& target,
                       const local_service& local, detail::outgoing_request& request,
                       response_callback&& caller) {
  response_callback respond = [target, request, outcome = watched_outcome(local, request),
                               repeats = is_repeatable(local.offer, request.origin.is_item()),
                               done = std::move(caller)](detail::any_result response) mutable {
    outcome.record(response);
    if (response || (!repeats && response.error().may_have_run) ||
        !outcome.goes_elsewhere(response.error()) ||
        !detail::claim_further_attempt(request.attributes))
      return done(std::move(response));
    send_to_cluster(target, {}, request, or_first_error(response.error(), std::move(done)),
                    destination::any_member, nullptr, response.error());
  };
  local.client->send(std::move(request), std::move(respond));
}

/// For a call that this node or any other could serve.
void send_balanced(const std::shared_ptr<const cluster_client::target>& target,
                   const local_service& local, destination chosen,
                   detail::outgoing_request& request, response_callback&& done) {
  if (chosen == destination::this_node &&
      (target->calls.hedge_after <= duration{0} || is_streamed(request)))
    return send_to_this_node(target, local, request, std::move(done));
  std::shared_ptr<const spilled_call> spilled;
  if (chosen == destination::member_with_room || chosen == destination::member_that_works ||
      (is_streamed(request) && chosen != destination::decided_by_cluster))
    spilled = std::make_shared<const spilled_call>(
        spilled_call{local.client, request, is_repeatable(local.offer, request.origin.is_item())});
  send_to_cluster(target, {}, request, std::move(done), chosen, spilled);
}

void send_to_owner(const std::shared_ptr<const cluster_client::target>& target,
                   const std::string& key, const detail::outgoing_request& request,
                   response_callback done) {
  send_to_cluster(target, key, request, std::move(done), destination::decided_by_cluster, nullptr);
}

bool has_open_messages(const cluster_client::target& target, const std::string& key) {
  return target.hub->order()->has_any(target.service, key);
}

/// Such a message goes through the cluster also to an entity of this node, where it is encoded and so measured.
bool may_exceed_limit(const cluster_client::target& target,
                      const detail::outgoing_request& request) {
  const auto size = target.codecs.request.size;
  return size != nullptr && target.codecs.is_serializable() &&
         size(request.content.get()) + max_envelope_bytes >
             target.hub->settings().message_limit_bytes;
}

error call_key_in_memory(const std::shared_ptr<const cluster_client::target>& target,
                         detail::local_keys& keys, const std::string& key,
                         detail::outgoing_request& request, response_callback& done) {
  // A key may move at any time, so it streams on no node.
  if (is_streamed(request)) request.attributes->stream->decline();
  if (!has_open_messages(*target, key) && !may_exceed_limit(*target, request)) {
    if (std::optional<error> outcome = keys.call(key, request, done)) return *std::move(outcome);
  }
  send_to_owner(target, key, request, std::move(done));
  return {};
}

error removed_service(const std::string& name) {
  return {errc::unavailable, concat({"the service '", name, "' was removed"})};
}

std::shared_ptr<const send_kind> kind_of_send(const cluster_client::target& target,
                                              const detail::outgoing_request& request,
                                              detail::send_mode mode) {
  const auto make = [&] {
    wire::Call call;
    fill_call(call, target, {}, request);
    call.clear_request_id();
    call.clear_trace_high();
    call.clear_trace_low();
    call.set_one_way(true);
    call.set_needs_state(mode == detail::send_mode::if_alive);
    call.set_remaining_ns((request.deadline - request.sent).count());
    return make_send_kind(target.hub, std::move(call), request.attributes);
  };
  if (request.attributes || mode == detail::send_mode::if_alive) return make();
  cluster_client::plain_send_call& kept = target.plain_sends;
  std::call_once(kept.is_made, [&] {
    kept.kind = make();
    kept.has_kind.store(true, std::memory_order_release);
  });
  return kept.kind;
}

error post_to_cluster(const cluster_client::target& target, const std::string& key,
                      const detail::outgoing_request& request, detail::send_mode mode) {
  if (!target.codecs.is_serializable()) return removed_service(target.service);
  result<std::string> payload = encode(target.codecs.request, request.content);
  if (!payload) return payload.error();
  return start_send(*target.hub, kind_of_send(target, request, mode), key, *std::move(payload),
                    {request.id, request.trace}, mode);
}

/// Returns `nullopt` if the send must go through the cluster. Otherwise its receiver has counted an error.
std::optional<error> post_on_this_node(const cluster_client::target& target,
                                       const std::string& own_key,
                                       detail::outgoing_request& request, detail::send_mode mode) {
  const auto desired = target.hub->desired();
  const local_service* local = desired->find(target.service);
  if (const std::string* key =
          key_kept_here(local, target, own_key, detail::or_defaults(request.attributes))) {
    if (has_open_messages(target, *key) || may_exceed_limit(target, request)) return std::nullopt;
    return local->keys->post(*key, request, mode);
  }
  const bool is_directed =
      target.codecs.is_serializable() && !(own_key.empty() && target.calls.member.empty());
  if (is_directed || !has_stateless_workers(local, target.codecs) ||
      local->standing->may_be_overruled(detail::or_defaults(request.attributes).version))
    return std::nullopt;
  return local->client->post(std::move(request.content), request.attributes, mode);
}

}  // namespace

bool have_same_types(const detail::service_codecs& a, const detail::service_codecs& b) {
  return a.request.type != nullptr && b.request.type != nullptr &&
         *a.request.type == *b.request.type && *a.response.type == *b.response.type;
}

error cluster_client::prepare(detail::outgoing_request& request) {
  if (const auto permit = request.id ? host().enter_nested() : host().enter(); !permit)
    return permit.error();
  if (auto problem = detail::check_attributes(request.attributes)) return problem;
  host().assign_ids(request.id, request.trace);
  if (const auto priority = target_->calls.priority; priority != call_priority::normal) {
    request.attributes = detail::merged(
        request.attributes,
        std::make_shared<const call_attributes>(call_attributes{.priority = priority}));
  }
  if (is_unused_) is_unused_ = false;
  return {};
}

error cluster_client::post(detail::any_value&& message, const detail::shared_attributes& attributes,
                           detail::send_mode mode) {
  if (detail::is_output_held())
    return detail::hold_send(*this, std::move(message), attributes, mode);
  if (!attributes && mode != detail::send_mode::if_alive && is_remote())
    return post_remote(message.get(), mode);
  detail::outgoing_request request = request_for_send(std::move(message), attributes);
  error problem = prepare(request);
  if (!problem) {
    if (std::optional<error> outcome = post_on_this_node(*target_, key_, request, mode)) {
      if (!*outcome && !key_.empty() && !attributes) note_local_send();
      return *std::move(outcome);
    }
    problem = post_to_cluster(*target_, key_, request, mode);
  }
  return problem ? count_lost(std::move(problem), mode) : error();
}

// The first send has made their kind. With a priority, each has attributes.
bool cluster_client::is_remote() const {
  const plain_send_call& plain = target_->plain_sends;
  if (!plain.has_kind.load(std::memory_order_acquire)) return false;
  const cluster_hub& hub = *target_->hub;
  return hub.desired()->find(target_->service) == nullptr ||
         (!key_.empty() && hub.routes()->find_stream(plain.kind->call, key_) != nullptr);
}

error cluster_client::post_remote(const void* message, detail::send_mode mode) {
  if (is_unused_) is_unused_ = false;
  result<std::string> payload = encode(target_->codecs.request, message);
  if (!payload) return count_lost(payload.error(), mode);
  const detail::running_call* const sender = detail::call_of_thread;
  error problem = start_send(*target_->hub, target_->plain_sends.kind, key_, *std::move(payload),
                             sender != nullptr ? sender->ids : log_context(), mode);
  return problem ? count_lost(std::move(problem), mode) : error();
}

error cluster_client::count_lost(error problem, detail::send_mode mode) const {
  if (mode != detail::send_mode::if_room || problem.code != errc::overloaded)
    losses()->count(problem);
  return detail::not_run(std::move(problem));
}

void cluster_client::note_local_send() {
  constexpr std::uint8_t sends_to_keep_cell = 2;
  std::uint8_t sends = local_sends_.load(std::memory_order_relaxed);
  if (sends == sends_to_keep_cell || !local_sends_.compare_exchange_strong(sends, sends + 1) ||
      sends + 1 < sends_to_keep_cell || target_->calls.priority != call_priority::normal)
    return;
  kept_cell_ = key_in_memory();
  cell_.store(kept_cell_.get(), std::memory_order_release);
}

detail::entity_cell* cluster_client::reached_cell() const {
  detail::entity_cell* const cell = cell_.load(std::memory_order_acquire);
  return cell != nullptr && !has_open_messages(*target_, key_) ? cell : nullptr;
}

bool cluster_client::try_post(void* sent, const detail::value_operations& operations,
                              bool sender_waits) {
  detail::entity_cell* const cell = detail::is_output_held() ? nullptr : reached_cell();
  return cell != nullptr && cell->try_post(sent, operations, sender_waits);
}

error cluster_client::post_moved(void* message, const detail::value_operations& operations,
                                 const detail::shared_attributes& attributes) {
  if (detail::is_output_held()) return detail::hold_moved(*this, message, operations, attributes);
  if (!attributes && is_remote()) return post_remote(message, detail::send_mode::plain);
  return post(detail::with_size(operations.share(message), operations.size), attributes,
              detail::send_mode::plain);
}

// A new key is one of this node, so that its parent can watch it.
std::shared_ptr<detail::service_client> cluster_client::client_of_key(
    std::optional<std::string>&& key) const {
  if (key) return for_key(*std::move(key));
  const auto desired = target_->hub->desired();
  const local_service* local = desired->find(target_->service);
  const bool may_own = local != nullptr && local->keys && !desired->draining;
  // With equal capacities, these attempts fail once in 10^13 times.
  std::size_t attempts = may_own ? 30 * target_->hub->view()->members.size() : 0;
  std::string name = detail::new_key_name(host());
  for (; attempts > 0 && !local->keys_in_cluster->is_own(name); --attempts)
    name = detail::new_key_name(host());
  std::shared_ptr<cluster_client> client = for_key(std::move(name));
  client->is_unused_ = true;
  return client;
}

wire::Watch cluster_client::watch_record() const {
  wire::Watch record;
  record.set_service(target_->service);
  record.set_member(std::string(address().member));
  record.mutable_watched()->set_key(key_);
  return record;
}

// A key of this node gets its life at once, so that the next message cannot end it unnoticed.
void cluster_client::find_life(wire::Life& watched) const {
  watched.set_may_begin(is_unused_);
  const auto desired = target_->hub->desired();
  const local_service* local = desired->find(target_->service);
  if (key_kept_here(local, *target_, key_, {}) == nullptr) return;
  const auto cell = local->keys->directory().find_or_add(std::string(key_));
  const bool is_reached = !has_open_messages(*target_, key_);
  const std::uint64_t new_life = random_life(*target_->hub);
  const std::scoped_lock hold(cell->lock);
  if (is_reached && (cell->exists() || is_unused_) && local->keys->gate().admits(*cell))
    watched.set_life(mark_life(target_->hub, *cell, new_life));
}

error cluster_client::watch_key(const std::shared_ptr<detail::service_client>& watcher,
                                const detail::any_value& notice) {
  const auto desired = target_->hub->desired();
  const local_service* local = desired->find(target_->service);
  if (key_.empty() || key_.size() > incoming_calls::max_key_bytes ||
      !target_->codecs.is_serializable() || (local != nullptr && !can_be_watched(local->offer)))
    return hosted_client::watch_key(watcher, notice);
  if (detail::is_output_held() && !may_be_recorded(watcher))
    return detail::hold_watch(*this, watcher, notice);
  return start_watch(target_->hub, watch_record(), watcher, notice,
                     [this, self = shared_self()](wire::Life& watched) { find_life(watched); });
}

void cluster_client::unwatch_key(const std::shared_ptr<detail::service_client>& watcher) {
  if (detail::is_output_held() && !may_be_recorded(watcher))
    return detail::hold_unwatch(*this, watcher);
  if (!key_.empty()) cancel_watch(target_->hub, watch_record(), watcher);
}

std::shared_ptr<detail::entity_cell> cluster_client::key_in_memory() {
  const auto desired = target_->hub->desired();
  const local_service* local = desired->find(target_->service);
  if (key_kept_here(local, *target_, key_, {}) == nullptr) return nullptr;
  return local->keys->directory().find_or_add(std::string(key_));
}

error cluster_client::try_send(detail::outgoing_request& request, response_callback& done) {
  if (error problem = prepare(request)) return problem;
  if (detail::entity_cell* const cell = reached_cell();
      cell != nullptr && !is_streamed(request) && !may_exceed_limit(*target_, request)) {
    error problem;
    if (cell->keys().requests().call(*cell, request, done, problem) !=
        detail::delivery::left_to_cluster)
      return problem;
  }
  const auto desired = target_->hub->desired();
  const auto* local = desired->find(target_->service);
  if (const std::string* key =
          key_kept_here(local, *target_, key_, detail::or_defaults(request.attributes))) {
    if (!key_.empty() && !local->keys->setup().stores()) note_local_send();
    return call_key_in_memory(target_, *local->keys, *key, request, done);
  }
  const bool runs_locally = has_stateless_workers(local, target_->codecs);
  if (!target_->codecs.is_serializable()) {
    if (!runs_locally) return removed_service(target_->service);
    local->client->send(std::move(request), std::move(done));
    return {};
  }
  const bool is_directed =
      !key_.empty() || !target_->calls.member.empty() || target_->calls.cancels_if_local;
  if (!runs_locally || is_directed) {
    send_to_owner(target_, key_, request, std::move(done));
    return {};
  }
  const destination chosen =
      destination_for(*local, *desired, detail::or_defaults(request.attributes));
  send_balanced(target_, *local, chosen, request, std::move(done));
  return {};
}

error cluster_client::invalidate(const detail::any_value& request) {
  if (detail::is_output_held()) {
    return detail::hold_effect(
        *this, [request](detail::service_client& own) { return own.invalidate(request); });
  }
  const auto desired = target_->hub->desired();
  const auto* local = desired->find(target_->service);
  const bool is_local =
      local != nullptr && local->client && have_same_types(local->codecs, target_->codecs);
  return is_local ? local->client->invalidate(request)
                  : invalidate_elsewhere(*target_->hub, target_->service, target_->codecs, request);
}

error invalidate_elsewhere(const cluster_hub& hub, const std::string& service,
                           const detail::service_codecs& codecs, const detail::any_value& request) {
  if (!codecs.is_serializable()) return {};
  auto payload = request ? encode(codecs.request, request) : std::string();
  if (!payload) return payload.error();
  auto call = order_call(request ? wire::Order::INVALIDATE : wire::Order::INVALIDATE_ALL, service);
  call.set_payload(*std::move(payload));
  call.mutable_order()->set_signature(codecs.signature());
  const bool is_posted =
      hub.post({[call = std::move(call),
                 mark = hub.order()->add_mark(service, {}, {}, send_order::mark_kind::lasting),
                 counted = hub.count_post()](cluster_state& state) {
        state.outgoing().invalidations().broadcast(call);
      }});
  return is_posted ? error{} : error{errc::unavailable, "the links of this node do not run"};
}

std::shared_ptr<detail::service_client> cluster_client::by_routing_key() const {
  auto routed = std::make_shared<target>(*target_);
  routed->uses_routing_key = true;
  return std::make_shared<cluster_client>(std::move(routed), key_);
}

void cluster_client::count_rejection() {
  const auto desired = target_->hub->desired();
  if (const auto* local = desired->find(target_->service); local != nullptr && local->client)
    local->client->count_rejection();
}

}  // namespace troupe::cluster
