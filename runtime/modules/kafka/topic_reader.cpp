#include "runtime/modules/kafka/topic_reader.hpp"

#include <fmt/core.h>
#include <troupe/support/private_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/kafka/group_member.hpp"
#include "runtime/modules/kafka/publisher.hpp"

namespace troupe::kafka {
namespace {

// A partition waits while its commits fail, so that no record comes again after its idempotency key has expired.
constexpr std::size_t max_replayed_records = 2048;

// The time and the content tell a record from that of an earlier topic with the same name.
std::string identity_of_record(const kafka_record& record, const kafka_feed_options& options) {
  const std::string content =
      http::sha256_hex(concat({std::to_string(record.key.size()), " ", record.key, record.value}));
  return fmt::format("{}/{:.16}/{}", id_of(record, options), content, options.group);
}

/// Takes the records from another source, and acknowledges to it what Kafka would commit.
class replaced_input final : public record_input {
 public:
  replaced_input(const source_of<kafka_record>& source, partition_set& partitions,
                 pipeline_context context)
      : partitions_(partitions), wake_(context.wake) {
    // A topic takes records at any time, and those that are not committed hold no stop up.
    context.delay_stop = [] { return std::make_shared<char>(); };
    context.max_items = std::numeric_limits<std::uint32_t>::max();  // None of them is parked.
    if (source.make) source_ = source.make(context);
  }

  void step() override {
    if (!source_) return;
    commit();
    const bool is_full = std::ranges::any_of(
        partitions_.owned, [](const auto& each) { return each.second->ledger.is_full(); });
    detail::read_buffer buffer{.credit = is_full ? 0U : 1000U};
    source_->read_any(buffer);
    for (const detail::source_item& item : buffer.items) {
      const auto& record = *static_cast<const kafka_record*>(item.value.get());
      if (!partitions_.owned.contains(record.partition)) partitions_.assign(record.partition, 1);
      assigned_partition& partition = *partitions_.owned.at(record.partition);
      partition.ledger.set_replay_end(0);
      partition.add(record);
      origins_[record.partition].emplace_back(record.offset, item.info.origin);
    }
    if (!buffer.items.empty()) wake_();
  }

  void commit() override {
    std::vector<item_origin> committed;
    for (const auto& [number, partition] : partitions_.owned) {
      partition->ledger.confirm_commit(partition->ledger.committable());
      auto& open = origins_[number];
      for (; !open.empty() && open.front().first < partition->ledger.committable();
           open.pop_front())
        committed.push_back(open.front().second);
    }
    if (!committed.empty()) source_->acknowledge(committed);
  }

 private:
  std::unique_ptr<detail::any_source> source_;
  partition_set& partitions_;
  std::function<void()> wake_;
  std::map<std::int32_t, std::deque<std::pair<std::int64_t, item_origin>>> origins_;
};

class topic_reader final : public detail::any_source {
 public:
  topic_reader(link_ptr link, reading_plan plan, pipeline_context& context)
      : link_(std::move(link)),
        plan_(std::move(plan)),
        now_(context.now),
        wake_(context.wake),
        partitions_{plan_.rules, context.post},
        letters_(*link_, {}, context),
        has_identities_(!context.identity_prefix.empty()) {
    if (context.has_idempotency_keys) partitions_.rules.max_uncommitted = max_replayed_records;
    if (link_->replacement) {
      input_ = std::make_unique<replaced_input>(*link_->replacement, partitions_, context);
    } else {
      input_ = std::make_unique<group_member>(*link_, partitions_, context);
    }
  }
  topic_reader(const topic_reader&) = delete;
  topic_reader& operator=(const topic_reader&) = delete;
  // After a crash, the group would otherwise keep the partitions from the next source for a whole session.
  ~topic_reader() override { close(); }  // NOLINT(bugprone-exception-escape)

  void read_any(detail::read_buffer& buffer) override {
    if (!input_) return;
    input_->step();
    if (!drain_start_) begin_runs(buffer);
    letters_.step();
    buffer.has_ended = drain_start_ && has_drained(*drain_start_);
    if (buffer.has_ended) return abandon();
    report();
  }

  void acknowledge(std::span<const item_origin> items) override {
    for (const item_origin& item : items) {
      records_.erase(item);
      const auto number = static_cast<std::int32_t>(item.stream);
      if (const auto stale = partitions_.stale_items.find(number);
          stale != partitions_.stale_items.end()) {
        if (--stale->second == 0) partitions_.stale_items.erase(stale);
        continue;
      }
      assigned_partition& partition = *partitions_.owned.at(number);
      --partition.items;
      finish(partition, static_cast<std::int64_t>(item.offset));
    }
    wake_();
  }

  bool reject(const item_info& info, const error& reason, const write_receipt& done) override {
    const auto found = records_.find(info.origin);
    if (info.cancel.stop_requested() || found == records_.end() ||
        !add_dead_letter(found->second, reason, done))
      done();
    return true;
  }

  bool begin_drain() override {
    drain_start_ = now_();
    return true;
  }

  // The sink may be gone, so no write is released any more.
  void close() override {
    if (!input_) return;
    if (!partitions_.owned.empty()) input_->commit();
    for (const auto& [number, partition] : std::exchange(partitions_.owned, {})) {
      partition->lost.request_stop();
      // Their receipts keep the worker's inbox, whose responses keep the partition.
      static_cast<void>(partition->ledger.take_all_writes());
    }
    input_->leave();
    input_.reset();
    letters_.close();
    link_->reading.set({});
  }

 private:
  // The partitions take turns, also when each read has credit for one item.
  void begin_runs(detail::read_buffer& buffer) {
    std::deque<partition_ptr> turns;
    for (const auto& [number, partition] : partitions_.owned) {
      if (!partition->is_leaving && !partitions_.stale_items.contains(number))
        turns.push_back(partition);
    }
    std::ranges::rotate(
        turns, std::ranges::upper_bound(turns, last_served_, {}, &assigned_partition::number));
    for (const time_point now = now_(); !turns.empty() && buffer.items.size() < buffer.credit;
         turns.pop_front()) {
      std::optional<record_ledger::run> run = turns.front()->ledger.next_run(now);
      if (!run) continue;
      last_served_ = turns.front()->number;
      begin_run({*std::move(run), turns.front()}, buffer);
      turns.push_back(turns.front());
    }
  }

  void begin_run(const topic_run& run, detail::read_buffer& buffer) {
    detail::source_item item;
    if (const error problem = rejection_by([&] { item = plan_.make_item(run); })) {
      add_dead_letter(run, problem,
                      [this, owner = std::weak_ptr(run.partition), offset = run.offset] {
                        const partition_ptr partition = owner.lock();
                        if (partition && !partition->lost.stop_requested())
                          finish(*partition, offset);
                        wake_();
                      });
      return;
    }
    item.info.origin = {static_cast<std::uint64_t>(run.partition->number),
                        static_cast<std::uint64_t>(run.offset)};
    if (has_identities_)
      item.info.identity = identity_of_record(run.records->at(0), link_->options);
    item.info.cancel = run.partition->lost.get_token();
    ++run.partition->items;
    records_[item.info.origin] = run;
    buffer.items.push_back(std::move(item));
  }

  bool add_dead_letter(const topic_run& run, const error& reason, std::function<void()> done) {
    write_order order = order_for(*run.partition, std::move(done));
    const assigned_partition& partition = *run.partition;
    const error& cause = partition.exhausted && partition.ledger.waits_for(run.offset)
                             ? partition.exhausted
                             : reason;
    order.dead_letters.push_back(
        dead_letter_of(run.records->at(0), fmt::format("{}: {}", to_string(cause.code), cause.text),
                       link_->options));
    wake_();
    return run.partition->arrive(
        run.offset, [this, order = std::move(order)]() mutable { letters_.add(std::move(order)); });
  }

  void finish(assigned_partition& partition, std::int64_t offset) {
    link_->records->Increment(static_cast<double>(partition.ledger.finish(offset)));
    partition.release_writes();
  }

  [[nodiscard]] bool has_drained(time_point start) const {
    const std::optional<duration>& limit = plan_.max_drain_time;
    return (limit && now_() >= start + *limit) ||
           std::ranges::all_of(partitions_.owned,
                               [](const auto& each) { return each.second->is_at_rest(); });
  }

  void abandon() {
    input_->commit();
    while (!partitions_.owned.empty()) partitions_.drop(partitions_.owned.begin()->first);
    letters_.begin_drain();
    letters_.step();
  }

  void report() {
    reading_status status{.partitions = partitions_.owned.size()};
    std::vector<std::string> problems;
    input_->add_problems(problems);
    if (!letters_.problem().empty()) problems.push_back(letters_.problem());
    for (const auto& [number, partition] : partitions_.owned) {
      status.paused += partition->ledger.is_paused() ? 1U : 0U;
      status.lag += partition->ledger.lag();
      if (!partition->problem.empty() && problems.size() < 6)
        problems.push_back(fmt::format("partition {} waits: {}", number, partition->problem));
    }
    status.problem = join(problems, "; ");
    if (status != *link_->reading.get()) link_->reading.set(std::move(status));
  }

  link_ptr link_;
  reading_plan plan_;
  std::function<time_point()> now_;
  std::function<void()> wake_;
  partition_set partitions_;
  std::map<item_origin, topic_run> records_;  // of the items under way, for their dead letters
  publisher letters_;
  std::unique_ptr<record_input> input_;  // null once it is closed
  std::int32_t last_served_ = -1;
  bool has_identities_;
  std::optional<time_point> drain_start_;
};

}  // namespace

detail::untyped_source topic_reader_of(link_ptr link, reading_plan plan) {
  plan.rules.max_waiting = link->max_waiting;
  duration period = std::chrono::milliseconds(100);
  if (link->replacement && link->replacement->poll_period > duration{0})
    period = std::min(period, link->replacement->poll_period);
  return {[link = std::move(link), plan = std::move(plan)](pipeline_context& context) {
            return std::make_unique<topic_reader>(link, plan, context);
          },
          period};
}

error rejection_by(const std::function<void()>& convert) try {
  convert();
  return {};
} catch (const std::exception& problem) {
  return {errc::bad_input, as_private(problem.what())};
} catch (...) {
  return {errc::bad_input, "an exception of an unknown type"};
}

item_info info_of(const kafka_record& record) {
  item_info info{.key = record.key, .trace = trace_of(record)};
  if (info.trace != trace_id{}) {
    info.attributes = std::make_shared<const call_attributes>(
        call_attributes{.trace_state = trace_state_of(record)});
  }
  return info;
}

}  // namespace troupe::kafka
