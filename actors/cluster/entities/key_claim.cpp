#include "actors/cluster/entities/key_claim.hpp"

#include <utility>

#include "actors/cluster/entities/timer_encoding.hpp"

namespace troupe::cluster {
namespace {

// One row stays, because only a written row is fenced. The rows of a key without a state may be changed by a sweep.
void leave_out_unchanged_rows(key_claim& claim, store_request& write) {
  const bool has_new_work = !write.timers || claim.work_row.replace(*write.timers);
  const bool has_new_senders = claim.senders_row.replace(write.rows.at(kept_requests::senders_row));
  if (!claim.has_state) return;
  if (!has_new_work) write.timers.reset();
  if (!has_new_senders && (!write.keeps_state || write.timers || write.rows.size() > 1))
    write.rows.erase(kept_requests::senders_row);
}

}  // namespace

result<key_claim> key_claim::load(store_response stored, const cluster_context& context,
                                  key_record& record) {
  const present_rows present{stored.value.has_value(), stored.rows.contains("timers"),
                             stored.rows.contains(kept_requests::senders_row)};
  const auto pending = decode_work(stored.rows["timers"]);
  if (!pending) return pending.error();
  auto kept = kept_requests::read(stored.rows);
  if (!kept) return kept.error();
  if (stored.fencing > 1) kept->allow_for_expiry(context.wall_clock_ms());
  record = {.bytes = std::move(stored.value), .timers = timers_from_wire(*pending, context)};
  key_outbox outbox(*pending, stored.fencing, context.wall_clock_ms(), context.store_generation);
  inherited_timers inherited(*pending, context);
  const bool has_work_row = pending->version() != 0;
  key_claim claim{.fencing = stored.fencing,
                  .requests = *std::move(kept),
                  .outbox = std::move(outbox),
                  .inherited = std::move(inherited),
                  .watches = recorded_watches(stored.rows),
                  .has_work_row = has_work_row,
                  .present = present};
  claim.apply_clock(record, context);
  claim.note_record(record);
  return claim;
}

void key_claim::note_record(const key_record& record) noexcept {
  has_state = record.bytes.has_value();
  has_record = has_state || record.worker || !record.timers.empty();
}

void key_claim::apply_clock(key_record& record, const cluster_context& context) {
  if (inherited.needs_update(context.clock) && inherited.update(record.timers, context))
    outbox.mark_as_changed();
}

// A position has only the low half of the fencing number.
void key_claim::add_send(key_outbox::send request, std::uint32_t depth,
                         key_outbox::window_size room, const cluster_context& context) {
  const std::int64_t now_ms = context.wall_clock_ms();
  request.set_epoch(requests.own_epoch(now_ms) + (fencing >> 32U));
  request.set_depth(depth + 1);
  request.set_sent_ms(now_ms);
  request.set_scale(context.clock.scale());
  request.clear_reason();
  outbox.add(std::move(request), room);
}

bool key_claim::note_watches() noexcept {
  if (watches.has_changes()) outbox.mark_as_changed();
  return watches.has_changes();
}

void key_claim::park_dead_timers(detail::key_timers& timers, const cluster_context& context) {
  std::erase_if(timers, [&](const auto& named) {
    if (named.second.retry != time_point::max()) return false;
    const wire::KeyTimers::Timer letter = timer_to_wire(named.first, named.second, context);
    outbox.add_dead_letter(encode_parked(letter), letter.due_ms());
    return true;
  });
}

store_request key_claim::take_write(const std::string& service, key_record record,
                                    const cluster_context& context) {
  using action = store_request::action;
  key_changes taken = std::exchange(changes, {});
  store_request write{.kind = taken.erases && !has_state ? action::erase_key : action::write_key,
                      .fencing = fencing,
                      .value = std::move(record.bytes).value_or(""),
                      .rows = std::move(taken.rows),
                      .keeps_state = !taken.has_new_state,
                      .erases_letters = taken.erases_letters};
  std::string row = outbox.save(service, inherited.to_wire(record.timers, context), write);
  watches.save(write);
  note_watches();
  requests.save(context.wall_clock_ms(), row.empty() && !has_state, write.rows);
  if (std::exchange(has_work_row, !row.empty()) || !row.empty()) write.timers = std::move(row);
  leave_out_unchanged_rows(*this, write);
  write.present = std::exchange(present, {has_state, present.timers || write.timers, true});
  write.present.outboxes = !requests.take_new_outbox();
  if (write.kind == action::erase_key) present.timers = false;
  return write;
}

}  // namespace troupe::cluster
