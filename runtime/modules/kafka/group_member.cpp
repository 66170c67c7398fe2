#include "runtime/modules/kafka/group_member.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <array>
#include <cstring>

namespace troupe::kafka {
namespace {

using namespace std::chrono_literals;
using kafka_error = owned<rd_kafka_error_t, rd_kafka_error_destroy>;

constexpr double max_waiting_bytes = 16U << 20U;
// The metadata of a commit: the version of this format, and then the processed offset.
constexpr std::string_view commit_prefix = "troupe 1 ";
constexpr int probe_timeout_ms = 1500;         // The request may queue behind a fetch that waits.
constexpr duration max_rebalance_time = 1min;  // A killed member holds one up for 45 s by default.
constexpr duration expiry_notice_time = 10min;

partition_list new_list() { return partition_list(rd_kafka_topic_partition_list_new(0)); }

}  // namespace

group_member::group_member(const kafka_settings& settings, const kafka_feed_options& options,
                           feed_state& state, const logger& log,
                           std::shared_ptr<const thread_clock> clock)
    : topic_(options.topic),
      max_waiting_(settings.max_waiting),
      state_(state),
      log_(log),
      clock_(std::move(clock)),
      consumer_(new_client(RD_KAFKA_CONSUMER,
                           {{{"group.id", options.group},
                             {"enable.auto.offset.store", "false"},
                             {"enable.auto.commit", "false"},
                             {"auto.offset.reset", "earliest"},
                             {"enable.partition.eof", "true"},
                             {"fetch.wait.max.ms", "100"},
                             {"partition.assignment.strategy", "cooperative-sticky"}},
                            properties_of(settings)},
                           log,
                           {.on_rebalance = std::bind_front(&group_member::rebalance, this),
                            .on_commit = std::bind_front(&group_member::note_commit, this)})) {
  if (!consumer_->login_advice().empty())
    log_.warn("kafka_library_too_old", {{"reason", consumer_->login_advice()}});
  rd_kafka_poll_set_consumer(consumer_->get());
}

void group_member::subscribe() {
  const partition_list topics = new_list();
  rd_kafka_topic_partition_list_add(topics.get(), topic_.c_str(), -1);
  const auto code = rd_kafka_subscribe(consumer_->get(), topics.get());
  is_subscribed_ = !code;
  consumer_error_ = code ? consumer_->failure(topic_, code).text : "";
}

void group_member::step() {
  if (!is_subscribed_) subscribe();
  fetch();
  regulate();
  if (clock_->now() < next_commit_) return;
  count_expired();
  commit_between_rebalances();
  probe();
  next_commit_ = clock_->now() + 1s;
}

void group_member::finish() {
  if (!consumer_) return;
  if (is_subscribed_ && !leave()) log_.warn("kafka_leave_unconfirmed", {{"topic", topic_}});
  consumer_.reset();
}

void group_member::fetch() {
  for (int count = 0; count < 1000; ++count) {
    const message_ptr message(rd_kafka_consumer_poll(consumer_->get(), count == 0 ? 100 : 0));
    if (!message || !accept(*message)) break;
  }
  state_.changed.notify_all();
}

bool group_member::accept(const rd_kafka_message_t& message) {
  const bool is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  if (message.err && !is_end) {
    consumer_error_ = clean_text(rd_kafka_message_errstr(&message));
    return true;
  }
  consumer_error_.clear();
  kafka_record record = is_end ? kafka_record{} : record_of(message);
  const std::lock_guard hold(state_.lock);
  const auto found = state_.partitions.find(message.partition);
  if (found == state_.partitions.end()) return true;
  partition_state& partition = *found->second;
  if (message.offset != partition.position) {
    if (const auto first =
            consumer_->take_reset(message.partition, partition.position, message.offset))
      partition.expired.emplace_back(*first, message.offset);
  }
  partition.position = is_end ? message.offset : message.offset + 1;
  if (is_end) {
    partition.end = message.offset;
    return true;
  }
  std::int64_t first = 0;
  rd_kafka_get_watermark_offsets(consumer_->get(), topic_.c_str(), message.partition, &first,
                                 &partition.end);
  partition.waiting_bytes += bytes_of(record);
  partition.waiting.push_back(std::move(record));
  return fill_of(partition) < 1;
}

double group_member::fill_of(const partition_state& partition) const {
  return std::max(static_cast<double>(partition.waiting.size()) / max_waiting_,
                  static_cast<double>(partition.waiting_bytes) / max_waiting_bytes);
}

void group_member::regulate() {
  const partition_list pause = new_list();
  const partition_list resume = new_list();
  std::unique_lock hold(state_.lock);
  for (const auto& [number, shared] : state_.partitions) {
    partition_state& partition = *shared;
    const auto has_room = [&] { return fill_of(partition) <= 0.5; };
    // A pause discards what librdkafka has fetched ahead, so a short wait comes first.
    const bool is_full = partition.is_paused ? !has_room()
                                             : fill_of(partition) >= 1 &&
                                                   !state_.changed.wait_for(hold, 500ms, has_room);
    if (std::exchange(partition.is_paused, is_full) != is_full)
      rd_kafka_topic_partition_list_add((is_full ? pause : resume).get(), topic_.c_str(), number);
  }
  hold.unlock();
  // These fail only for a partition that has just been lost, and the next poll reports that.
  if (pause->cnt > 0) rd_kafka_pause_partitions(consumer_->get(), pause.get());
  if (resume->cnt > 0) rd_kafka_resume_partitions(consumer_->get(), resume.get());
}

// Records that an earlier owner has finished, and that only the replay lacks, are no loss.
void group_member::count_expired() {
  const time_point now = clock_->now();
  for (const auto& [number, partition] : state_.partitions) {
    if (partition->expired.empty()) continue;
    auto stored = read_replay_ends({{number, partition}});
    if (!stored) return;
    const std::lock_guard hold(state_.lock);
    const std::int64_t finished =
        partition->replay_end >= 0 ? partition->replay_end : (*stored)[number];
    for (const auto& [first, end] : std::exchange(partition->expired, {})) {
      const std::int64_t unread = std::max(first, finished);
      if (unread >= end) continue;
      state_.totals.expired += static_cast<std::uint64_t>(end - unread);
      state_.expiry_problem = fmt::format(
          "the offsets {} to {} of partition {} expired unread; keep records longer, or add nodes",
          unread, end - 1, number);
      log_.warn("kafka_records_expired", {{"topic", topic_}, {"reason", state_.expiry_problem}});
      last_expiry_ = now;
    }
  }
  const std::lock_guard hold(state_.lock);
  if (now - last_expiry_ >= expiry_notice_time) state_.expiry_problem.clear();
}

// A commit that waits behind this member's request to join arrives with the old generation, and librdkafka
// before 2.10 then gives up all partitions. It does not tell when it joins, but the coordinator answers in
// order: after the answer to a question, no earlier request is open.
void group_member::commit_between_rebalances() {
  if (state_.partitions.empty()) return commit(state_.partitions);
  const partition_list question = new_list();
  rd_kafka_topic_partition_list_add(question.get(), topic_.c_str(),
                                    state_.partitions.begin()->first);
  const auto code = rd_kafka_committed(consumer_->get(), question.get(), probe_timeout_ms);
  // A rejection is an answer too. Only the codes before this one arise in the library.
  if (code > RD_KAFKA_RESP_ERR__END) return commit(state_.partitions);
  note_failed_commit(consumer_->failure("the coordinator does not answer", code).text,
                     /*may_be_rebalance=*/true);
}

// The next commit replaces one that has failed.
void group_member::note_commit(rd_kafka_resp_err_t code) {
  constexpr std::array of_a_rebalance{
      RD_KAFKA_RESP_ERR__WAIT_COORD, RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS,
      RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION, RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID};
  if (code)
    return note_failed_commit(rd_kafka_err2str(code), std::ranges::count(of_a_rebalance, code) > 0);
  const std::lock_guard hold(state_.lock);
  uncommitted_since_.reset();
  state_.commit_problem.clear();
}

void group_member::note_failed_commit(std::string_view reason, bool may_be_rebalance) {
  const std::lock_guard hold(state_.lock);
  const time_point now = clock_->now();
  const time_point since = uncommitted_since_.value_or(now);
  uncommitted_since_ = since;
  if (may_be_rebalance && now - since < max_rebalance_time) return;
  ++state_.totals.failed_commits;
  const std::string problem =
      fmt::format("commits fail, so the next owner will repeat records: {}", reason);
  if (std::exchange(state_.commit_problem, problem).empty())
    log_.warn("kafka_commit_failed", {{"topic", topic_}, {"reason", problem}});
}

void group_member::commit(const partition_map& partitions) {
  const partition_list offsets = new_list();
  std::unique_lock hold(state_.lock);
  for (const auto& [number, partition] : partitions) {
    if (partition->safe < 0) continue;
    const std::string metadata =
        fmt::format("{}{}", commit_prefix, std::max(partition->processed, partition->replay_end));
    auto& entry = *rd_kafka_topic_partition_list_add(offsets.get(), topic_.c_str(), number);
    entry.offset = partition->safe;
    entry.metadata = ::strdup(metadata.c_str());  // The list frees it.
    entry.metadata_size = metadata.size();
  }
  hold.unlock();
  if (offsets->cnt == 0) return note_commit(RD_KAFKA_RESP_ERR_NO_ERROR);
  if (const auto code = rd_kafka_commit(consumer_->get(), offsets.get(), /*async=*/1))
    note_commit(code);
}

result<std::map<std::int32_t, std::int64_t>> group_member::read_replay_ends(
    const partition_map& partitions) const {
  const partition_list offsets = new_list();
  for (const auto& each : partitions)
    rd_kafka_topic_partition_list_add(offsets.get(), topic_.c_str(), each.first);
  if (const auto code = rd_kafka_committed(consumer_->get(), offsets.get(), probe_timeout_ms))
    return consumer_->failure("the offsets of the group", code);
  std::map<std::int32_t, std::int64_t> ends;
  for (const auto& entry : std::span(offsets->elems, partitions.size())) {
    const std::string_view metadata(static_cast<const char*>(entry.metadata), entry.metadata_size);
    if (metadata.starts_with(commit_prefix))
      ends[entry.partition] =
          parse_number<std::int64_t>(metadata.substr(commit_prefix.size())).value_or(0);
  }
  return ends;
}

// Asks for the end of one partition after the other: no fetch reports that of a paused one, and nothing
// else tells a quiet topic from a broker that is gone. Only the consumer changes the set of partitions.
void group_member::probe() {
  auto next = state_.partitions.upper_bound(probed_);
  if (next == state_.partitions.end()) next = state_.partitions.begin();
  std::string problem = consumer_error_;
  std::int64_t end = -1;
  if (next != state_.partitions.end()) {
    probed_ = next->first;
    const result<std::int64_t> found = consumer_->end_of(topic_, probed_, probe_timeout_ms);
    if (found) {
      end = *found;
    } else {
      problem = found.error().text;
    }
  } else if (const result<int> count = consumer_->count_partitions(topic_, probe_timeout_ms);
             !count) {
    problem = count.error().text;
  } else if (*count == 0) {
    problem = fmt::format("there is no topic '{}'; create it", topic_);
  }
  const std::lock_guard hold(state_.lock);
  if (end >= 0) next->second->end = end;
  if (!problem.empty() && state_.fetch_problem.empty())
    log_.warn("kafka_fetch_failed", {{"topic", topic_}, {"reason", problem}});
  state_.fetch_problem = problem;
}

void group_member::rebalance(rd_kafka_resp_err_t change, rd_kafka_topic_partition_list_t* list) {
  rd_kafka_t* const handle = consumer_->get();
  const std::span changed(list->elems, static_cast<std::size_t>(list->cnt));
  const bool is_assigned = change == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  if (is_assigned) {
    consumer_error_.clear();
    const std::lock_guard hold(state_.lock);

    for (const auto& each : changed) {
      state_.partitions[each.partition] = std::make_shared<partition_state>();
      state_.partitions[each.partition]->number = each.partition;
    }
  } else {
    release(changed);
    rd_kafka_resume_partitions(handle, list);  // A pause would outlast the assignment.
  }
  const char* const protocol = rd_kafka_rebalance_protocol(handle);
  if (protocol != nullptr && std::string_view(protocol) == "COOPERATIVE") {
    const kafka_error problem(is_assigned ? rd_kafka_incremental_assign(handle, list)
                                          : rd_kafka_incremental_unassign(handle, list));
    if (problem) consumer_error_ = rd_kafka_error_string(problem.get());
  } else if (const auto code = rd_kafka_assign(handle, is_assigned ? list : nullptr)) {
    consumer_error_ = rd_kafka_err2str(code);
  }
  log_.info("kafka_rebalanced",
            {{"topic", topic_}, {"partitions", std::to_string(state_.partitions.size())}});
}

// A batch that ends in time is committed by this node, so the next owner does not repeat it.
void group_member::release(std::span<const rd_kafka_topic_partition_t> revoked) {
  partition_map released;
  std::unique_lock hold(state_.lock);
  for (const auto& each : revoked) released.insert(state_.partitions.extract(each.partition));
  state_.changed.wait_for(hold, 2s, [&] {
    return std::ranges::none_of(released, [](const auto& each) { return each.second->is_busy; });
  });
  hold.unlock();
  if (!released.empty() && !rd_kafka_assignment_lost(consumer_->get())) commit(released);
}

bool group_member::leave() {
  const owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue(rd_kafka_queue_new(consumer_->get()));
  const kafka_error problem(rd_kafka_consumer_close_queue(consumer_->get(), queue.get()));
  const time_point until = clock_->now() + 2s;
  while (!rd_kafka_consumer_closed(consumer_->get())) {
    if (problem || clock_->now() >= until) return false;
    rd_kafka_queue_poll_callback(queue.get(), 20);
  }
  return true;
}

}  // namespace troupe::kafka
