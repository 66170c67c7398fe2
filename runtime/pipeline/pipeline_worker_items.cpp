// The way of an item through a `pipeline_worker`: its calls, its writes and their outcomes.

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/pipeline/pipeline_worker.hpp"

namespace troupe::pipelines {
namespace {

/// A key that is too long for a call still keeps its order.
detail::shared_attributes attributes_of(const item_info& info, const std::string& key) {
  const bool has_key = !key.empty() && key.size() <= max_routing_key_bytes;
  if (!has_key && !info.cancel.stop_possible()) return info.attributes;
  return detail::merged(std::make_shared<call_attributes>(call_attributes{
                            .routing_key = has_key ? key : "", .cancel = info.cancel}),
                        info.attributes);
}

// An earlier stage may make something else of an item that comes again.
detail::shared_attributes with_key_of_item(const detail::shared_attributes& attributes,
                                           std::string key) {
  auto out = std::make_shared<detail::linked_attributes>();
  static_cast<call_attributes&>(*out) = detail::or_defaults(attributes);
  out->idempotency_key = std::move(key);
  out->accepts_changed_request = true;
  out->sources.first = attributes;  // It may forward a cancellation.
  return out;
}

error function_error() {
  return {errc::bad_input, "a function of the stage threw: " + text_of(std::current_exception())};
}

auto response_to(std::shared_ptr<pipeline_inbox> inbox, std::uint64_t ticket) {
  return [inbox = std::move(inbox), ticket](detail::any_result&& response) {
    inbox->add(ticket, std::move(response));
  };
}

}  // namespace

// With an id, the calls for an item count as nested, which a node still takes while it drains.
[[gnu::flatten]] void pipeline_worker::admit(detail::source_item&& item) {
  const std::uint32_t number =
      flow_.admit(item.value, item.info.key, item.info.deadline.value_or(time_point::max()));
  if (number >= items_.size()) items_.resize(number + std::size_t{1});
  open_item& added = items_[number].emplace(std::move(item));
  item_info& info = added.read.info;
  if (!info.identity.empty()) added.identity.swap(info.identity);
  added.is_cancellable = info.cancel.stop_possible();
  cancellable_items_ += added.is_cancellable ? 1U : 0U;
  added.attributes = attributes_of(info, info.key);
  deps_.host->assign_ids(added.id, info.trace);
  added.span = start_span(traces_, status_.name, info.trace);
  if (!status_.bottleneck.empty()) added.span.set("troupe.pipeline.bottleneck", status_.bottleneck);
}

[[gnu::flatten]] time_point pipeline_worker::begin_calls() {
  time_point now = deps_.host->now();
  flow_.advance(now);
  while (std::optional<flow_call> call = flow_.next_call()) {
    if (definition_.blocks && is_replaced()) return now;
    execute(*call, now);
    if (!definition_.blocks || call->stage < definition_.stages.size()) continue;
    now = deps_.host->now();  // The time of this write is not taken from the next one.
    flow_.advance(now);
  }
  call_with_group(now);
  return now;
}

void pipeline_worker::execute(flow_call& call, time_point now) {
  if (cancellable_items_ > 0 && discard_if_cancelled(call.ticket)) return;
  open_item& item = *items_[call.item];
  if (item.span.is_recorded()) item.span.event(status_.stages[call.stage].name);
  if (!next_group_.tickets.empty() && call.stage != next_group_.stage) call_with_group(now);
  if (call.stage >= plain_clients_.size()) return write(call);
  const detail::stage_definition& step = definition_.stages[call.stage];
  if (!step.client) return inbox_->add(call.ticket, std::move(call.value));
  if (!step.join || call.goes_alone) return call_stage(call, now);
  next_group_.stage = call.stage;
  next_group_.is_repeated = next_group_.is_repeated || call.is_repeated;
  next_group_.tickets.push_back(call.ticket);
  next_group_.values.push_back(std::move(call.value));
  if (next_group_.tickets.size() == step.max_group) call_with_group(now);
}

void pipeline_worker::call_stage(flow_call& call, time_point now) {
  const detail::stage_definition& step = definition_.stages[call.stage];
  const open_item& item = *items_[call.item];
  const auto make_request = [&] {
    return detail::outgoing_request{
        .content = std::move(call.value),
        .deadline =
            std::min(now + std::min<duration>(step.options.call_time(), std::chrono::years(1)),
                     item.read.info.deadline.value_or(time_point::max())),
        .id = item.id,
        .trace = item.read.info.trace,
        .attributes = item.attributes,
        .sent = now,
        .origin = {.source = detail::call_origin::kind::item, .is_repeated = call.is_repeated}};
  };
  detail::service_client* const client = plain_clients_[call.stage];
  if (client == nullptr) return adjust_and_send(call, make_request());
  client->send(make_request(), inbox_->expect_response(call.ticket));
}

[[gnu::noinline]] void pipeline_worker::adjust_and_send(const flow_call& call,
                                                        detail::outgoing_request request) {
  const detail::stage_definition& step = definition_.stages[call.stage];
  const item_info& info = items_[call.item]->read.info;
  std::string own_key;
  try {
    if (step.routing_key) own_key = step.routing_key(request.content);
    if (step.join) request.content = step.join({&request.content, 1});
  } catch (...) {
    return inbox_->add(call.ticket, function_error());
  }
  if (step.routing_key) request.attributes = attributes_of(info, own_key);
  request.attributes = detail::merged(step.attributes, request.attributes);
  if (identities_.has_keys(call.stage))
    request.attributes = with_key_of_item(request.attributes, idempotency_key_of(call));
  const std::string& key = step.routing_key ? own_key : info.key;
  const std::shared_ptr<detail::service_client> of_key =
      step.client_for_key && !key.empty() ? step.client_for_key(key) : nullptr;
  (of_key ? of_key : step.client)->send(std::move(request), response_to(inbox_, call.ticket));
}

[[gnu::noinline]] std::string pipeline_worker::idempotency_key_of(const flow_call& call) const {
  const open_item& item = *items_[call.item];
  return identities_.key_for(call.stage, flow_.name_of(call.ticket),
                             identities_.of_item(item.identity, item.id));
}

[[gnu::noinline]] void pipeline_worker::call_with_group(time_point now) {
  if (next_group_.tickets.empty()) return;
  const detail::stage_definition& step = definition_.stages[next_group_.stage];
  const std::uint64_t first = next_group_.tickets.front();
  open_groups_.emplace(first, next_group_.tickets);
  next_group_.tickets.clear();
  detail::outgoing_request request{
      .content = nullptr,
      .deadline = detail::deadline_after(now, step.options.call_time()),
      .id = {},
      .trace = {},
      .attributes = step.attributes,
      .origin = {.source = detail::call_origin::kind::item,
                 .is_repeated = std::exchange(next_group_.is_repeated, false)}};
  try {
    request.content = step.join(next_group_.values);
  } catch (...) {
    inbox_->add(first, function_error());
  }
  next_group_.values.clear();
  if (!request.content) return;
  deps_.host->assign_ids(request.id, request.trace);
  step.client->send(std::move(request), response_to(inbox_, first));
}

// If the sink has called its receipt before it threw, that one counts.
void pipeline_worker::write(const flow_call& call) {
  try {
    if (call.failure) return write_dead_letter(call);
    item_info& info = items_[call.item]->read.info;
    if (identities_.has_keys(call.stage)) info.identity = idempotency_key_of(call);
    sink_->write_any(call.value, info, {inbox_, call.ticket});
  } catch (...) {
    inbox_->add(call.ticket,
                error{errc::crashed, "the sink threw: " + text_of(std::current_exception())});
  }
}

[[gnu::noinline]] void pipeline_worker::write_dead_letter(const flow_call& call) {
  open_item& item = *items_[call.item];
  const auto& [stage, reason, attempts] = *call.failure;
  const std::string& stage_name = status_.stages[stage].name;
  const write_receipt done(inbox_, call.ticket);
  item.span.fail(reason.code);
  item_info info = item.read.info;
  info.identity = identities_.of_item(item.identity, item.id);
  ++info.replays;
  failed_item<void> letter{
      .value = item.read.value, .stage = stage_name, .reason = reason, .attempts = attempts};
  if (definition_.dead_letters.make)
    return dead_letters_->write_any(definition_.to_failed_item(std::move(letter)), info, done);
  if (source_->reject(info, reason, done)) return;
  if (dead_letters_) return dead_letters_->write_any(detail::to_any(std::move(letter)), info, done);
  log_.warn("pipeline_item_held",
            {{"pipeline", status_.name},
             {"stage", stage_name},
             {"stream", std::to_string(item.read.info.origin.stream)},
             {"offset", std::to_string(item.read.info.origin.offset)},
             {"code", std::string(to_string(reason.code))},
             {"reason", reason.text}},
            {item.id, item.read.info.trace});
  flow_.hold(call.ticket);
}

[[gnu::flatten]] void pipeline_worker::apply_outcomes() {
  for (pipeline_inbox::outcome& outcome : outcomes_) apply(outcome);
  outcomes_.clear();
}

void pipeline_worker::apply(pipeline_inbox::outcome& outcome) {
  const std::optional<std::size_t> stage = flow_.stage_of(outcome.ticket);
  if (!stage) return;  // A sink has called its receipt twice, or too late.
  const bool is_write = *stage >= plain_clients_.size();
  if (!is_write && definition_.stages[*stage].join)
    return apply_to_group(definition_.stages[*stage], outcome);
  if (!outcome.response) return apply_failure(*stage, outcome);
  if (is_write) return flow_.complete(outcome.ticket, {});
  pass_on(definition_.stages[*stage], outcome.ticket, *outcome.response);
}

// A stored key repeats its `bad_input`, so a dead letter that comes back goes on to the next idempotency key. It begins
// with the first all the same, because one of those may have had its effect.
[[gnu::noinline]] void pipeline_worker::apply_failure(std::size_t stage,
                                                      const pipeline_inbox::outcome& outcome) {
  if (discard_if_cancelled(outcome.ticket)) return;
  const error& reason = outcome.response.error();
  if (stage > definition_.stages.size()) return flow_.fail(outcome.ticket, reason);
  const bool may_be_kept = verdict_on(reason).is_kept && identities_.has_keys(stage) &&
                           reason.cause != failure_cause::kept_response;
  const std::uint32_t replays = items_[flow_.item_of(outcome.ticket)]->read.info.replays;
  if (may_be_kept && flow_.renew(outcome.ticket, replays)) return;
  if (is_for_client(reason)) return flow_.reject(outcome.ticket, reason);
  flow_.fail(outcome.ticket, reason);
}

// After `fenced`, another owner of the lease can take the item.
bool pipeline_worker::is_for_client(const error& reason) const {
  return source_->has_waiting_clients() && !is_retryable(reason.code) &&
         reason.code != errc::fenced;
}

[[gnu::noinline]] void pipeline_worker::apply_to_group(const detail::stage_definition& step,
                                                       pipeline_inbox::outcome& outcome) {
  const auto found = open_groups_.extract(outcome.ticket);
  const std::span<const std::uint64_t> tickets =
      found ? std::span(found.mapped()) : std::span(&outcome.ticket, 1);
  parts_.clear();
  if (outcome.response) step.split(*outcome.response, parts_);
  if (parts_.size() == tickets.size()) {
    for (std::size_t index = 0; index < tickets.size(); ++index)
      pass_on(step, tickets[index], parts_[index]);
    return;
  }
  const error reason =
      outcome.response
          ? error{errc::bad_input,
                  concat({"the stage got ", std::to_string(tickets.size()),
                          " items and responded with ", std::to_string(parts_.size())})}
          : outcome.response.error();
  for (const std::uint64_t ticket : tickets) {
    if (discard_if_cancelled(ticket)) continue;
    if (tickets.size() == 1 && is_for_client(reason)) return flow_.reject(ticket, reason);
    if (tickets.size() == 1) return flow_.fail(ticket, reason);
    flow_.fail_in_group(ticket, reason);
  }
}

void pipeline_worker::pass_on(const detail::stage_definition& step, std::uint64_t ticket,
                              detail::any_value& response) {
  if (!step.transform) return flow_.complete(ticket, {&response, 1});
  transform_and_pass_on(step, ticket, response);
}

[[gnu::noinline]] void pipeline_worker::transform_and_pass_on(const detail::stage_definition& step,
                                                              std::uint64_t ticket,
                                                              const detail::any_value& response) {
  outputs_.clear();
  try {
    step.transform(response, outputs_);
  } catch (...) {
    return flow_.fail(ticket, function_error());
  }
  if (outputs_.size() <= definition_.options.max_outputs) return flow_.complete(ticket, outputs_);
  flow_.fail(ticket, {errc::too_large, concat({"the stage made ", std::to_string(outputs_.size()),
                                               " items of one; raise max_outputs"})});
}

bool pipeline_worker::discard_if_cancelled(std::uint64_t ticket) {
  if (!note_cancellation(flow_.item_of(ticket))) return false;
  flow_.discard(ticket);
  return true;
}

void pipeline_worker::discard_cancelled_items() {
  const auto is_cancelled = [](const std::optional<open_item>& item) {
    return item && item->read.info.cancel.stop_requested();
  };
  if (cancellable_items_ == 0 || std::ranges::none_of(items_, is_cancelled)) return;
  flow_.discard_waiting([this](std::uint32_t number) { return note_cancellation(number); });
}

bool pipeline_worker::note_cancellation(std::uint32_t number) {
  open_item& item = *items_[number];
  if (!item.read.info.cancel.stop_requested()) return false;
  item.is_cancelled = true;
  item.span.fail(errc::cancelled);
  return true;
}

}  // namespace troupe::pipelines
