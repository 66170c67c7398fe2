#include "runtime/modules/rollouts/split_router.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/stream.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <utility>

#include "runtime/shared/kept_chunks.hpp"

namespace troupe::rollouts {
namespace {

// A shadow has a low priority, so the deadline of the caller would say nothing about it.
constexpr duration copy_time = std::chrono::seconds(10);
constexpr std::size_t max_example_bytes = 1000;
constexpr std::size_t max_suspended_copies = 4096;

errc code_in(const any_result& response) { return response ? errc::none : response.error().code; }

// A call that was rejected or had no time has no response to compare with.
bool is_worth_a_copy(errc code) {
  return code == errc::none || code == errc::crashed || code == errc::poisoned;
}

// The copy carries nothing that would cancel it, pin it or report to the caller.
std::shared_ptr<const call_attributes> attributes_of_copy(const call_attributes& original) {
  call_attributes out{original.caller, original.routing_key, call_priority::background};
  out.stream = detail::discarding_sink(original.stream);
  return std::make_shared<const call_attributes>(std::move(out));
}

std::string shortened(const std::string& text) {
  return clean_text(std::string_view(text).substr(0, max_example_bytes));
}

const payload& answer_in(const any_value& response) {
  return *static_cast<const payload*>(response.get());
}

// The size of a chunk of another type than `payload` is unknown, so 128 of those are kept.
detail::chunk_budget budget_of_shadow(bool has_payloads) {
  constexpr std::size_t max_bytes = 1U << 20U;
  if (!has_payloads) return {max_bytes, [](const any_value&) { return max_bytes / 128; }};
  return {max_bytes, [](const any_value& chunk) {
            std::size_t bytes = sizeof(payload) + answer_in(chunk).body.size();
            for (const tensor& each : answer_in(chunk).tensors)
              bytes += sizeof(tensor) + each.data.size();
            return bytes;
          }};
}

}  // namespace

/// A response, and what was streamed before it.
struct split_router::whole_answer {
  any_result response;
  detail::kept_chunks streamed = {};
  std::shared_ptr<const void> stream_ticket = {};  // It is held until the comparison.

  /// A handler may also fail a call by an HTTP status, which a stream has in its first chunk.
  [[nodiscard]] errc code(bool is_payload) const {
    if (!response || !is_payload) return code_in(response);
    const auto& headers =
        answer_in(streamed.leading.empty() ? *response : streamed.leading.front()).headers;
    const auto status = headers.find(":status");
    if (status == headers.end() || status->second < "400") return errc::none;
    return status->second < "500" ? errc::bad_input : errc::unavailable;
  }

  /// Of one that has succeeded. The end of a stream is mostly empty, so a chunk stands for it.
  [[nodiscard]] const payload& content() const {
    return answer_in(streamed.chunk ? streamed.chunk : *response);
  }

  [[nodiscard]] std::string text(const service_shadow& rules) const {
    if (!response) return concat({to_string(response.error().code), ": ", response.error().text});
    if (!streamed.chunk) return rules.response_text(response->get());
    return concat({"a stream of ", std::to_string(streamed.count), " with ",
                   rules.response_text(streamed.chunk.get()), ", then ",
                   rules.response_text(response->get())});
  }
};

result<version_route> split_router::route(const routed_call& call) {
  const outgoing_request& request = call.request;
  // The version of a keyed service belongs to the key, whichever request calls it.
  const bool is_nested =
      request.origin.is_nested && call.routing_key == call.attributes.routing_key;
  auto chosen = split_.choose({.pinned = call.attributes.version,
                               .routing_key = call.routing_key,
                               .id = request.id,
                               .time_left = request.deadline - call.now,
                               .pins_as_guest = call.attributes.pins_as_guest},
                              call.now, is_nested);
  if (!chosen) return chosen.error();
  chosen->trace = request.trace;
  version_route out{.version = chosen->slot->workers};
  const auto& sink = call.attributes.stream;
  if (chosen->shadow) {
    out.after_caller = copier_of(call, *chosen);
  } else if (sink && split_.reads_answers()) {
    detail::sample_chunks(*sink, request.id.value);
  }
  if (call.is_item && !chosen->is_active && repeats_items_ && call.attributes.version.empty())
    out.standby = split_.active_workers();
  out.before_caller = [self = shared_from_this(), ticket = *std::move(chosen), sink](
                          const any_result& response, bool is_imposed) {
    if (!self->split_.reads_answers()) return self->finish(ticket, code_in(response), is_imposed);
    const whole_answer answer{response, detail::chunks_kept_by(sink.get())};
    const errc code = answer.code(true);
    self->finish(ticket, code, is_imposed);
    if (ticket.sampled_arm && !ticket.shadow && code == errc::none) {
      self->split_.count_answer(ticket, *ticket.sampled_arm, answer.content(),
                                answer.streamed.count);
    }
  };
  if (out.standby) watch_deadline(out, request.id);
  return out;
}

std::function<void(const any_result&)> split_router::copier_of(
    const routed_call& call, const traffic_split::ticket& chosen) {
  outgoing_request copy = call.request;
  copy.attributes = attributes_of_copy(call.attributes);
  std::shared_ptr<const void> stream_ticket = call.attributes.stream ? stream_ticket_ : nullptr;
  if (stream_ticket.use_count() > max_kept_streams + 1) stream_ticket.reset();
  const detail::chunk_budget budget =
      stream_ticket ? budget_of_shadow(split_.reads_answers()) : detail::chunk_budget{};
  if (call.attributes.stream) detail::sample_chunks(*call.attributes.stream, copy.id.value, budget);
  if (copy.attributes->stream)
    detail::sample_chunks(*copy.attributes->stream, copy.id.value, budget);
  return [self = shared_from_this(), chosen, sink = call.attributes.stream, stream_ticket,
          copy = std::move(copy)](const any_result& response) {
    if (is_worth_a_copy(code_in(response)))
      self->send_copy(chosen, copy, {response, detail::chunks_kept_by(sink.get()), stream_ticket});
  };
}

void split_router::watch_deadline(version_route& route, request_id item) {
  route.before_caller = [self = shared_from_this(), item,
                         evaluate = std::move(route.before_caller)](const any_result& response,
                                                                    bool is_imposed) {
    if (code_in(response) == errc::deadline_exceeded) self->split_.note_overdue_item(item);
    evaluate(response, is_imposed);
  };
}

std::vector<std::shared_ptr<const service_version>> split_router::versions() const {
  std::vector<std::shared_ptr<const service_version>> out;
  for (const slot_ptr& slot : split_.ready_slots()) {
    if (slot->workers) out.push_back(slot->workers);
  }
  return out;
}

// Three codes are no errors if the limit, the caller or the node has caused them. But a worker can give them too.
void split_router::finish(const traffic_split::ticket& chosen, errc code, bool is_imposed) {
  if (!is_imposed &&
      (code == errc::rate_limited || code == errc::cancelled || code == errc::stopping)) {
    code = errc::unavailable;
  }
  split_.finish(chosen, {code, code == errc::deadline_exceeded}, clock_->now());
}

void split_router::send_copy(const traffic_split::ticket& chosen, outgoing_request copy,
                             const whole_answer& primary) {
  // A copy that waits for something else is no backlog of the shadow.
  const std::size_t suspended = chosen.shadow->workers->suspended_requests();
  if (++open_copies_ > max_open_copies + std::min(suspended, max_suspended_copies)) {
    --open_copies_;
    return split_.count_copy(chosen, [](shadow_tally& copies) { ++copies.dropped; });
  }
  traffic_split::ticket of_copy{.slot = chosen.shadow,
                                .start = clock_->now(),
                                .generation = chosen.generation,
                                .mode = chosen.mode,
                                .sampled_arm = chosen.sampled_arm};
  copy.trace.position = trace_position::untraced();  // No caller sees or feels it.
  copy.deadline = of_copy.start + copy_time;
  auto done = [self = shared_from_this(), of_copy = std::move(of_copy), request = copy.content,
               sink = copy.attributes->stream, primary](const any_result& response) {
    --self->open_copies_;
    // The end of a shadow fails its waiting copies, which says nothing about the version.
    if (!response && !self->split_.is_current(of_copy)) return;
    self->split_.finish(of_copy, {.code = code_in(response), .is_cached = true},
                        self->clock_->now());
    const whole_answer shadow{response, detail::chunks_kept_by(sink.get())};
    if (of_copy.sampled_arm && primary.response && response) {
      self->split_.count_answer(of_copy, 0, primary.content(), primary.streamed.count);
      self->split_.count_answer(of_copy, 1, shadow.content(), shadow.streamed.count);
    }
    self->compare(of_copy, request, primary, shadow);
  };
  chosen.shadow->workers->client()->send(std::move(copy), std::move(done));
}

bool split_router::is_same(const any_value& primary, const any_value& shadow) const {
  if (shadow_.same(primary.get(), shadow.get())) return true;
  if (!split_.reads_answers()) return false;
  const std::optional<answer_tolerance> rules = split_.chosen_tolerance();
  const bool has_own_comparison =
      shadow_.same.target<detail::untyped_comparison<payload, detail::same_response>>() == nullptr;
  return (rules || !has_own_comparison) && are_answers_close(answer_in(primary), answer_in(shadow),
                                                             rules.value_or(answer_tolerance{}));
}

// The first chunks that differ become the samples, so that an example shows them.
bool split_router::is_same(whole_answer& primary, whole_answer& shadow) const {
  if (!primary.response || !shadow.response) return !primary.response && !shadow.response;
  detail::kept_chunks& left = primary.streamed;
  detail::kept_chunks& right = shadow.streamed;
  if (left.count != right.count || !is_same(*primary.response, *shadow.response)) return false;
  if (!left.chunk) return true;
  const std::size_t kept = std::min(left.leading.size(), right.leading.size());
  for (detail::kept_chunks* side : {&left, &right}) {
    side->leading.resize(kept);
    side->leading.insert(side->leading.end(), {side->chunk, side->last});
  }
  for (std::size_t index = 0; index < left.leading.size(); ++index) {
    left.chunk = left.leading[index];
    right.chunk = right.leading[index];
    if (!is_same(left.chunk, right.chunk)) return false;
  }
  return true;
}

void split_router::compare(const traffic_split::ticket& chosen, const any_value& request,
                           whole_answer primary, whole_answer shadow) {
  if (code_in(shadow.response) == errc::stopping) return;
  const bool is_payload = split_.reads_answers();
  const bool has_failed =
      primary.code(is_payload) == errc::none && shadow.code(is_payload) != errc::none;
  auto counter = has_failed ? &shadow_tally::failed : &shadow_tally::different;
  shadow_example example;
  try {  // These are functions of the program.
    if (is_same(primary, shadow))
      return split_.count_copy(chosen, [](shadow_tally& copies) { ++copies.same; });
    bool has_room = false;
    split_.count_copy(chosen, [&](const shadow_tally& copies) {
      has_room = copies.examples.size() < shadow_tally::max_examples;
    });
    if (has_room) {
      example = {shortened(shadow_.request_text(request.get())), shortened(primary.text(shadow_)),
                 shortened(shadow.text(shadow_))};
    }
  } catch (...) {
    counter = &shadow_tally::failed;
    example.shadow =
        shortened(concat({"the comparison threw: ", text_of(std::current_exception())}));
  }
  split_.count_copy(chosen, [&](shadow_tally& copies) {
    ++(copies.*counter);
    if (code_in(shadow.response) == errc::deadline_exceeded) ++copies.unanswered;
    copies.keep(std::move(example));
  });
}

result<version_choice> split_router::choose(const version_query& query) {
  const auto chosen = split_.choose(query, clock_->now());
  if (!chosen) return chosen.error();
  const slot_ptr& slot = chosen->slot;
  version_choice out{
      .version = slot->version,
      .fingerprint = slot->fingerprint,
      .is_active = chosen->is_active,
      .is_evidence = chosen->serial != 0,
      .finish = [self = shared_from_this(), ticket = *chosen](const call_figures& figures) {
        self->split_.finish(ticket, figures, self->clock_->now());
      }};
  if (slot->workers) out.client = {slot, slot->workers->client().get()};
  if (!chosen->shadow) return out;
  out.shadow = [self = shared_from_this(), ticket = *chosen](any_value request,
                                                             any_value response) {
    self->send_copy(
        ticket,
        {.content = std::move(request), .deadline = {}, .attributes = attributes_of_copy({})},
        {std::move(response)});
  };
  return out;
}

}  // namespace troupe::rollouts
