#include "runtime/modules/kafka/offered_records.hpp"

#include <algorithm>

#include "runtime/modules/kafka/client.hpp"
#include "runtime/modules/kafka/service_handler.hpp"

namespace troupe::kafka {
namespace {

class offering_handler final : public partition_handler {
 public:
  explicit offering_handler(std::shared_ptr<offered_records> records)
      : records_(std::move(records)) {}

  outcome process(std::span<const kafka_record> batch, const std::stop_token& stop) override {
    return batch.empty() ? outcome{} : records_->offer(batch, stop);
  }

 private:
  std::shared_ptr<offered_records> records_;
};

item_origin origin_of(const kafka_record& record) {
  return {static_cast<std::uint64_t>(record.partition), static_cast<std::uint64_t>(record.offset)};
}

item_info info_of(const kafka_record& record) {
  item_info info{.key = record.key, .origin = origin_of(record), .trace = trace_of(record)};
  if (info.trace != trace_id{}) {
    info.attributes = std::make_shared<const call_attributes>(
        call_attributes{.trace_state = trace_state_of(record)});
  }
  return info;
}

}  // namespace

outcome offered_records::offer(std::span<const kafka_record> batch, const std::stop_token& stop) {
  std::unique_lock hold(lock_);
  batch_ = batch;
  states_.assign(batch.size(), {});
  next_ = 0;
  is_offering_ = true;
  if (const std::function<void()> wake = wake_) {
    hold.unlock();
    wake();
    hold.lock();
  }
  changed_.wait_for(hold, stop, std::chrono::milliseconds(250),
                    [this] { return next_ == batch_.size(); });
  is_offering_ = false;
  const auto is_at_rest = [this] { return under_way_ == 0; };
  if (!changed_.wait(hold, stop, is_at_rest)) changed_.wait_for(hold, drain_time_, is_at_rest);
  outcome out;
  for (record_state& state : std::exchange(states_, {})) {
    if (state.phase != record_state::finished) break;
    if (!state.rejection.empty()) out.rejected.push_back({out.done, std::move(state.rejection)});
    ++out.done;
  }
  if (!wake_ && opened_ > 0 && out.done < batch.size()) out.problem = "its pipeline does not run";
  batch_ = {};
  under_way_ = 0;
  return out;
}

std::uint64_t offered_records::open(std::function<void()> wake) {
  const std::lock_guard hold(lock_);
  take_back();
  wake_ = std::move(wake);
  return ++opened_;
}

void offered_records::close(std::uint64_t number) {
  const std::lock_guard hold(lock_);
  if (number != opened_) return;
  take_back();
  wake_ = {};
}

void offered_records::take_back() {
  for (record_state& state : states_) {
    if (state.phase == record_state::taken) state = {};
  }
  next_ = 0;
  under_way_ = 0;
  changed_.notify_all();
}

std::vector<detail::source_item> offered_records::take(std::size_t max_items) {
  std::vector<detail::source_item> items;
  const std::lock_guard hold(lock_);
  if (!is_offering_) return items;
  for (; next_ < batch_.size() && items.size() < max_items; ++next_) {
    const kafka_record& record = batch_[next_];
    record_state& state = states_[next_];
    if (state.phase != record_state::waiting) continue;
    detail::any_value value;
    if (const error problem = rejection_by([&] { value = decode_(record); })) {
      state = {record_state::finished, "bad_input: " + problem.text};
      continue;
    }
    items.push_back({std::move(value), info_of(record)});
    state.phase = record_state::taken;
    ++under_way_;
  }
  if (next_ == batch_.size()) changed_.notify_all();
  return items;
}

offered_records::record_state* offered_records::find_taken(item_origin item) {
  // Offsets begin anew if the topic was created anew, so a batch need not be sorted.
  const auto is_meant = [&](std::size_t index) {
    return index < batch_.size() && origin_of(batch_[index]) == item &&
           states_[index].phase == record_state::taken;
  };
  if (batch_.empty()) return nullptr;
  const std::size_t without_gaps = item.offset - origin_of(batch_.front()).offset;
  if (is_meant(without_gaps)) return &states_[without_gaps];
  for (std::size_t index = 0; index < next_; ++index) {
    if (is_meant(index)) return &states_[index];
  }
  return nullptr;
}

void offered_records::reject(item_origin item, std::string reason) {
  const std::lock_guard hold(lock_);
  if (record_state* const state = find_taken(item)) state->rejection = std::move(reason);
}

void offered_records::acknowledge(std::span<const item_origin> items) {
  const std::lock_guard hold(lock_);
  for (const item_origin item : items) {
    record_state* const state = find_taken(item);
    if (state == nullptr) continue;  // The stop has given it up.
    state->phase = record_state::finished;
    --under_way_;
  }
  if (under_way_ == 0) changed_.notify_all();
}

handler_factory offering_handlers(std::shared_ptr<offered_records> records) {
  return [records = std::move(records)](std::int32_t) {
    return std::make_unique<offering_handler>(records);
  };
}

}  // namespace troupe::kafka
