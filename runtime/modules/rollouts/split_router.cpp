#include "runtime/modules/rollouts/split_router.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <utility>

namespace troupe::rollouts {
namespace {

using detail::any_result;
using detail::any_value;

// A shadow has a low priority, so the deadline of the caller would say nothing about it.
constexpr duration copy_time = std::chrono::seconds(10);
constexpr std::size_t max_example_bytes = 1000;
constexpr std::size_t max_suspended_copies = 4096;

errc code_in(const any_result& response) { return response ? errc::none : response.error().code; }

// A call that was rejected or had no time has no response to compare with.
bool is_worth_a_copy(errc code) {
  return code == errc::none || code == errc::crashed || code == errc::poisoned;
}

auto permit_of(detail::service_host& host, bool is_nested) {
  return is_nested ? host.enter_nested() : host.enter();
}

std::shared_ptr<detail::outgoing_request> copy_for(const slot_ptr& shadow,
                                                   const detail::outgoing_request& request) {
  return shadow ? std::make_shared<detail::outgoing_request>(request) : nullptr;
}

std::string shortened(const std::string& text) {
  return clean_text(std::string_view(text).substr(0, max_example_bytes));
}

}  // namespace

// A keyed service is divided by its keys, so that a state does not change its version with each caller.
std::string_view split_router::routing_key_of(const detail::outgoing_request& request) const {
  const std::string* const key = is_keyed_ ? detail::key_of(request.content) : nullptr;
  return key != nullptr ? *key : detail::or_defaults(request.attributes).routing_key;
}

error split_router::send(detail::outgoing_request& request, std::function<void(any_result)>& done) {
  const bool is_nested = static_cast<bool>(request.id);
  host_->assign_ids(request.id, request.trace);
  const call_attributes& attributes = detail::or_defaults(request.attributes);
  const time_point now = host_->now();
  auto chosen = split_.choose(
      {attributes.version, routing_key_of(request), request.id, request.deadline - now}, now);
  if (!chosen) return chosen.error();
  chosen->trace = request.trace;
  const slot_ptr slot = chosen->slot;
  if (attributes.receipt) *attributes.receipt = {slot->version, request.id};
  request.attributes = detail::passed_on(request.attributes);
  const auto copy = copy_for(chosen->shadow, request);
  if (slot->local != nullptr) {
    ++open_requests_;
    slot->local->cover_by_fallback(request, done);
  }
  done = [self = shared_from_this(), ticket = *std::move(chosen), copy,
          cancel = detail::or_defaults(request.attributes).cancel,
          caller = std::move(done)](any_result response) {
    self->finish(ticket, response, cancel);
    if (!copy || !is_worth_a_copy(code_in(response))) {
      if (caller) caller(std::move(response));
      return;
    }
    if (caller) caller(response);
    self->send_copy(ticket, *copy, response);
  };
  error problem;
  if (slot->local != nullptr) {
    problem = slot->local->send_to_router(request, done, is_nested);
  } else if (const auto permit = permit_of(*host_, is_nested)) {
    slot->client->send(std::move(request), std::exchange(done, {}));
  } else {
    problem = permit.error();
  }
  if (problem) detail::deliver_response(std::move(done), std::move(problem), log_);
  return {};
}

// Three codes are no errors if the limit, the caller or the node has caused them. But a worker can give them too.
void split_router::finish(const traffic_split::ticket& chosen, const any_result& response,
                          const std::stop_token& cancel) {
  errc code = code_in(response);
  if ((code == errc::rate_limited && !response.error().text.starts_with(limit_text_)) ||
      (code == errc::cancelled && !cancel.stop_requested()) ||
      (code == errc::stopping && chosen.slot->local != nullptr && host_->enter())) {
    code = errc::unavailable;
  }
  if (chosen.slot->local != nullptr) --open_requests_;
  split_.finish(chosen, {code, code == errc::deadline_exceeded}, host_->now());
}

void split_router::send_copy(const traffic_split::ticket& chosen, detail::outgoing_request copy,
                             const any_result& primary) {
  // A copy that waits for something else is no backlog of the shadow.
  const auto* const local = chosen.shadow->local;
  const std::size_t suspended = local == nullptr ? 0 : local->suspended_requests();
  if (++open_copies_ > max_open_copies + std::min(suspended, max_suspended_copies)) {
    --open_copies_;
    return split_.count_copy(chosen, [](shadow_tally& copies) { ++copies.dropped; });
  }
  const call_attributes& attributes = detail::or_defaults(copy.attributes);
  copy.attributes = std::make_shared<const call_attributes>(
      call_attributes{attributes.caller, attributes.routing_key, call_priority::background});
  traffic_split::ticket of_copy{.slot = chosen.shadow,
                                .start = host_->now(),
                                .generation = chosen.generation,
                                .mode = chosen.mode};
  copy.trace.position = trace_position::untraced();  // No caller sees or feels it.
  copy.deadline = of_copy.start + copy_time;
  auto done = [self = shared_from_this(), of_copy = std::move(of_copy), request = copy.content,
               primary](const any_result& response) {
    --self->open_copies_;
    self->split_.finish(of_copy, {.code = code_in(response), .is_cached = true},
                        self->host_->now());
    self->compare(of_copy, request, primary, response);
  };
  chosen.shadow->client->send(std::move(copy), std::move(done));
}

void split_router::compare(const traffic_split::ticket& chosen, const any_value& request,
                           const any_result& primary, const any_result& shadow) {
  if (code_in(shadow) == errc::stopping) return;
  auto counter = primary && !shadow ? &shadow_tally::failed : &shadow_tally::different;
  const auto text_of_response = [&](const any_result& response) {
    return shortened(response
                         ? shadow_.response_text(response->get())
                         : concat({to_string(response.error().code), ": ", response.error().text}));
  };
  shadow_example example;
  try {  // These are functions of the program.
    if (primary && shadow ? shadow_.same(primary->get(), shadow->get()) : !primary && !shadow)
      return split_.count_copy(chosen, [](shadow_tally& copies) { ++copies.same; });
    bool has_room = false;
    split_.count_copy(chosen, [&](const shadow_tally& copies) {
      has_room = copies.examples.size() < shadow_tally::max_examples;
    });
    if (has_room) {
      example = {shortened(shadow_.request_text(request.get())), text_of_response(primary),
                 text_of_response(shadow)};
    }
  } catch (...) {
    counter = &shadow_tally::failed;
    example.shadow =
        shortened(concat({"the comparison threw: ", text_of(std::current_exception())}));
  }
  split_.count_copy(chosen, [&](shadow_tally& copies) {
    ++(copies.*counter);
    if (code_in(shadow) == errc::deadline_exceeded) ++copies.unanswered;
    copies.keep(std::move(example));
  });
}

error split_router::invalidate(const any_value& request) {
  error outcome{errc::bad_input, "the service has no cache on this node"};
  for (const slot_ptr& slot : split_.ready_slots()) {
    if (slot->local == nullptr) continue;
    error problem = slot->local->invalidate_locally(request);
    // One version with a cache is enough, and each other error counts.
    if (problem.code != errc::bad_input && (problem || outcome.code == errc::bad_input))
      outcome = std::move(problem);
  }
  return outcome;
}

result<detail::version_choice> split_router::choose(const detail::version_query& query) {
  const auto chosen = split_.choose(query, host_->now());
  if (!chosen) return chosen.error();
  const slot_ptr& slot = chosen->slot;
  detail::version_choice out{
      .version = slot->version,
      .fingerprint = slot->fingerprint,
      .is_active = chosen->is_active,
      .is_evidence = chosen->serial != 0,
      .finish = [self = shared_from_this(), ticket = *chosen](const detail::call_figures& figures) {
        self->split_.finish(ticket, figures, self->host_->now());
      }};
  if (slot->client) out.client = {slot, slot->client.get()};
  if (!chosen->shadow) return out;
  out.shadow = [self = shared_from_this(), ticket = *chosen](any_value request,
                                                             any_value response) {
    self->send_copy(ticket, {.content = std::move(request), .deadline = {}}, std::move(response));
  };
  return out;
}

}  // namespace troupe::rollouts
