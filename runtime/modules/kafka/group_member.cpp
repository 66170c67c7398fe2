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

// The metadata of a commit: the version of this format, and then the processed offset.
constexpr std::string_view commit_prefix = "troupe 1 ";
constexpr duration max_rebalance_time = 1min;  // A killed member holds one up for 45 s by default.
constexpr duration max_release_time = 2s;
constexpr duration expiry_notice_time = 10min;

partition_list new_list() { return partition_list(rd_kafka_topic_partition_list_new(0)); }

std::span<const rd_kafka_topic_partition_t> entries_of(
    const rd_kafka_topic_partition_list_t& list) {
  return {list.elems, static_cast<std::size_t>(list.cnt)};
}

bool is_commit_needed(const partition_map& partitions) {
  return std::ranges::any_of(partitions,
                             [](const auto& each) { return each.second->ledger.needs_commit(); });
}

}  // namespace

std::vector<properties> group_member::layers_of(const topic_link& link) {
  return {{{"group.id", link.options.group},
           {"enable.auto.offset.store", "false"},
           {"enable.auto.commit", "false"},
           {"auto.offset.reset", "earliest"},
           {"enable.partition.eof", "true"},
           {"fetch.wait.max.ms", "100"},
           {"partition.assignment.strategy", "cooperative-sticky"}},
          link.connection};
}

group_member::group_member(topic_link& link, partition_set& partitions,
                           const pipeline_context& context)
    : link_(link),
      topic_(link.options.topic),
      partitions_(partitions),
      log_(context.worker.log),
      now_(context.now),
      wake_(context.wake) {}

void group_member::join() try {
  client_ptr joining = new_client(RD_KAFKA_CONSUMER, layers_of(link_), log_,
                                  {.on_rebalance = std::bind_front(&group_member::rebalance, this),
                                   .on_commit = std::bind_front(&group_member::note_commit, this),
                                   .on_event = wake_});
  if (!joining->login_advice().empty())
    log_.warn("kafka_library_too_old", {{"reason", joining->login_advice()}});
  const partition_list topics = new_list();
  rd_kafka_topic_partition_list_add(topics.get(), topic_.c_str(), -1);
  if (const auto code = rd_kafka_subscribe(joining->get(), topics.get()))
    return note_fetch_problem(joining->failure(topic_, code).text);
  consumer_ = std::move(joining);
} catch (const std::invalid_argument& problem) {  // for example, a certificate that is gone
  note_fetch_problem(problem.what());
}

void group_member::step() {
  if (!consumer_) ask(due_.join, 1s, &group_member::join);
  if (!consumer_) return;
  if (regulate()) fetch();
  // No question follows, since the handlers of the lost partitions end in this turn.
  if (revoked_) return follow_revocation(/*may_wait=*/true);
  const bool has_new = std::ranges::any_of(partitions_.owned, [&](const auto& each) {
    const record_ledger& ledger = each.second->ledger;
    return ledger.replay_end() < 0 && (ledger.lag() > 0 || expired_.contains(each.first));
  });
  if (!has_new) problems_.take_over.clear();
  if (!uncommitted_since_ && is_commit_needed(partitions_.owned))
    due_.commit = std::min(due_.commit, due_.any + 10ms);
  // The question that has waited longest comes first.
  if (has_new && due_.take_over <= std::min(due_.commit, due_.probe))
    return ask(due_.take_over, 100ms, &group_member::take_over);
  if (due_.commit <= due_.probe)
    return ask(due_.commit, 1s, &group_member::commit_between_rebalances);
  ask(due_.probe, 1s, &group_member::probe);
}

// While brokers do not answer, the pipeline keeps half of its worker's time.
void group_member::ask(time_point& due, duration period, void (group_member::*question)()) {
  const time_point start = now_();
  if (start < std::max(due, due_.any)) return;
  (this->*question)();
  const time_point end = now_();
  due = end + period;
  due_.any = end + (end - start);
}

// Each partition may get a whole run, since a handler pays for each one.
void group_member::fetch() {
  last_fetched_ = -1;
  const std::size_t max_records = 1000 * std::clamp<std::size_t>(partitions_.owned.size(), 1, 16);
  for (std::size_t count = 0; count < max_records; ++count) {
    const message_ptr message(rd_kafka_consumer_poll(consumer_->get(), 0));
    if (!message) return;
    if (!accept(*message)) break;
  }
  wake_();  // librdkafka does that only when its queue has been empty.
}

bool group_member::accept(const rd_kafka_message_t& message) {
  const bool is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  if (message.err && !is_end) {
    consumer_error_ = clean_text(rd_kafka_message_errstr(&message));
    return true;
  }
  consumer_error_.clear();
  const auto found = partitions_.owned.find(message.partition);
  if (found == partitions_.owned.end()) return true;
  record_ledger& ledger = found->second->ledger;
  if (message.offset != ledger.position()) {
    if (const auto first =
            consumer_->take_reset(message.partition, ledger.position(), message.offset))
      expired_.emplace(message.partition, std::pair(*first, message.offset));
  }
  if (is_end) {
    ledger.reach_end(message.offset);
    return true;
  }
  if (std::exchange(last_fetched_, message.partition) != message.partition) {
    std::int64_t first = 0;
    std::int64_t end = -1;
    rd_kafka_get_watermark_offsets(consumer_->get(), topic_.c_str(), message.partition, &first,
                                   &end);
    ledger.set_end(end);
  }
  found->second->add(record_of(message));
  return !ledger.is_full();
}

bool group_member::regulate() {
  bool may_fetch = true;
  for (const auto& [number, partition] : partitions_.owned) {
    record_ledger& ledger = partition->ledger;
    const bool was_paused = ledger.is_paused();
    if (ledger.regulate(now_()) == record_ledger::intake::full) may_fetch = false;
    if (ledger.is_paused() == was_paused) continue;
    const partition_list changed = new_list();
    rd_kafka_topic_partition_list_add(changed.get(), topic_.c_str(), number);
    // These fail only for a partition that has just been lost, and the next poll reports that.
    (was_paused ? rd_kafka_resume_partitions : rd_kafka_pause_partitions)(consumer_->get(),
                                                                          changed.get());
  }
  return may_fetch;
}

// Learns how far the earlier owners of new partitions have come, which is stored with their offsets.
void group_member::take_over() {
  const partition_list offsets = new_list();
  for (const auto& [number, partition] : partitions_.owned) {
    if (partition->ledger.replay_end() < 0)
      rd_kafka_topic_partition_list_add(offsets.get(), topic_.c_str(), number);
  }
  if (const auto code = rd_kafka_committed(consumer_->get(), offsets.get(), question_timeout_ms)) {
    const std::string problem = consumer_->failure("the offsets of the group", code).text;
    if (std::exchange(problems_.take_over, problem).empty())
      log_.warn("kafka_publishing_waits", {{"reason", problem}});
    return;
  }
  for (const auto& entry : entries_of(*offsets)) {
    const std::string_view metadata(static_cast<const char*>(entry.metadata), entry.metadata_size);
    const auto end = metadata.starts_with(commit_prefix)
                         ? parse_number<std::int64_t>(metadata.substr(commit_prefix.size()))
                         : std::nullopt;
    partitions_.owned.at(entry.partition)
        ->ledger.set_replay_end(std::max<std::int64_t>(end.value_or(0), 0));
  }
}

// Records that an earlier owner has finished, and that only the replay lacks, are no loss.
void group_member::count_expired() {
  std::erase_if(expired_, [&](const auto& range) {
    const std::int64_t finished = partitions_.owned.at(range.first)->ledger.replay_end();
    if (finished < 0) return false;
    const std::int64_t unread = std::max(range.second.first, finished);
    const std::int64_t end = range.second.second;
    if (unread >= end) return true;
    link_.expired->Increment(static_cast<double>(end - unread));
    problems_.expiry = fmt::format(
        "the offsets {} to {} of partition {} expired unread; keep records longer, or add nodes",
        unread, end - 1, range.first);
    log_.warn("kafka_records_expired", {{"topic", topic_}, {"reason", problems_.expiry}});
    last_expiry_ = now_();
    return true;
  });
  if (now_() - last_expiry_ >= expiry_notice_time) problems_.expiry.clear();
}

// A commit that waits behind this member's request to join arrives with the old generation, and librdkafka
// before 2.10 then gives up all partitions. It does not tell when it joins, but the coordinator answers in
// order: after the answer to a question, no earlier request is open.
void group_member::commit_between_rebalances() {
  count_expired();
  if (partitions_.owned.empty()) return commit();
  const partition_list question = new_list();
  for (const auto& each : partitions_.owned)
    rd_kafka_topic_partition_list_add(question.get(), topic_.c_str(), each.first);
  const auto code = rd_kafka_committed(consumer_->get(), question.get(), question_timeout_ms);
  // Without an answer, an offset stays negative.
  for (const auto& entry : entries_of(*question))
    partitions_.owned.at(entry.partition)->ledger.confirm_commit(entry.offset);
  if (code > RD_KAFKA_RESP_ERR_NO_ERROR && is_commit_needed(partitions_.owned))
    return note_commit(code);
  // A rejection is an answer too. Only the codes before this one arise in the library.
  if (code > RD_KAFKA_RESP_ERR__END) return commit();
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
  uncommitted_since_.reset();
  problems_.commit.clear();
}

void group_member::note_failed_commit(std::string_view reason, bool may_be_rebalance) {
  const time_point now = now_();
  const time_point since = uncommitted_since_.value_or(now);
  uncommitted_since_ = since;
  if (may_be_rebalance && now - since < max_rebalance_time) return;
  link_.failed_commits->Increment();
  const std::string problem =
      fmt::format("commits fail, so the next owner will repeat records: {}", reason);
  if (std::exchange(problems_.commit, problem).empty())
    log_.warn("kafka_commit_failed", {{"topic", topic_}, {"reason", problem}});
}

void group_member::commit(const partition_map& partitions) {
  if (!consumer_ || rd_kafka_assignment_lost(consumer_->get()) != 0) return;
  const partition_list offsets = new_list();
  for (const auto& [number, partition] : partitions) {
    const record_ledger& ledger = partition->ledger;
    if (ledger.committable() < 0) continue;
    const std::string metadata = fmt::format("{}{}", commit_prefix, ledger.finished_end());
    auto& entry = *rd_kafka_topic_partition_list_add(offsets.get(), topic_.c_str(), number);
    entry.offset = ledger.committable();
    entry.metadata = ::strdup(metadata.c_str());  // The list frees it.
    entry.metadata_size = metadata.size();
  }
  if (offsets->cnt == 0) return note_commit(RD_KAFKA_RESP_ERR_NO_ERROR);
  if (const auto code = rd_kafka_commit(consumer_->get(), offsets.get(), /*async=*/1))
    note_commit(code);
}

// Asks for the end of one partition after the other: no fetch reports that of a paused one, and nothing
// else tells a quiet topic from a broker that is gone.
void group_member::probe() {
  if (partitions_.owned.empty()) {
    const result<int> count = consumer_->count_partitions(topic_, question_timeout_ms);
    if (!count) return note_fetch_problem(count.error().text);
    return note_fetch_problem(
        *count > 0 ? consumer_error_ : fmt::format("there is no topic '{}'; create it", topic_));
  }
  auto next = partitions_.owned.upper_bound(probed_);
  if (next == partitions_.owned.end()) next = partitions_.owned.begin();
  probed_ = next->first;
  const result<std::int64_t> end = consumer_->end_of(topic_, probed_, question_timeout_ms);
  if (end) next->second->ledger.set_end(*end);
  note_fetch_problem(end ? consumer_error_ : end.error().text);
}

void group_member::note_fetch_problem(const std::string& problem) {
  if (!problem.empty() && problems_.fetch.empty())
    log_.warn("kafka_fetch_failed", {{"topic", topic_}, {"reason", problem}});
  problems_.fetch = problem;
}

void group_member::add_problems(std::vector<std::string>& problems) const {
  for (const std::string* each :
       {&problems_.fetch, &problems_.take_over, &problems_.commit, &problems_.expiry}) {
    if (!each->empty()) problems.push_back(*each);
  }
}

// librdkafka begins no further step of a rebalance until this one is confirmed.
void group_member::rebalance(rd_kafka_resp_err_t change, rd_kafka_topic_partition_list_t* list) {
  follow_revocation(/*may_wait=*/false);
  if (change != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
    revoked_ = {partition_list(rd_kafka_topic_partition_list_copy(list)),
                now_() + max_release_time};
    return;
  }
  consumer_error_.clear();
  ++assignments_;
  for (const auto& each : entries_of(*list)) partitions_.assign(each.partition, assignments_);
  confirm_rebalance(/*is_assigned=*/true, list);
}

// Items that end in time are committed by this node, so the next owner does not repeat them.
void group_member::follow_revocation(bool may_wait) {
  if (!revoked_) return;
  partition_map leaving;
  for (const auto& each : entries_of(*revoked_->list)) {
    const auto found = partitions_.owned.find(each.partition);
    if (found != partitions_.owned.end()) leaving.insert(*found).first->second->is_leaving = true;
  }
  if (may_wait && now_() < revoked_->until && rd_kafka_assignment_lost(consumer_->get()) == 0 &&
      !std::ranges::all_of(leaving, [](const auto& each) { return each.second->is_at_rest(); }))
    return;
  const partition_list list = std::move(revoked_->list);
  revoked_.reset();
  if (!leaving.empty()) commit(leaving);
  if (!leaving.empty()) count_expired();
  for (const auto& each : leaving) {
    partitions_.drop(each.first);
    expired_.erase(each.first);
  }
  rd_kafka_resume_partitions(consumer_->get(),
                             list.get());  // A pause would outlast the assignment.
  confirm_rebalance(/*is_assigned=*/false, list.get());
}

void group_member::confirm_rebalance(bool is_assigned,
                                     const rd_kafka_topic_partition_list_t* list) {
  rd_kafka_t* const handle = consumer_->get();
  const char* const protocol = rd_kafka_rebalance_protocol(handle);
  if (protocol != nullptr && std::string_view(protocol) == "COOPERATIVE") {
    const kafka_error problem(is_assigned ? rd_kafka_incremental_assign(handle, list)
                                          : rd_kafka_incremental_unassign(handle, list));
    if (problem) consumer_error_ = rd_kafka_error_string(problem.get());
  } else if (const auto code = rd_kafka_assign(handle, is_assigned ? list : nullptr)) {
    consumer_error_ = rd_kafka_err2str(code);
  }
  log_.info("kafka_rebalanced",
            {{"topic", topic_}, {"partitions", std::to_string(partitions_.owned.size())}});
}

void group_member::leave() {
  if (!consumer_) return;
  expired_.clear();
  follow_revocation(/*may_wait=*/false);
  const queue_ptr queue(rd_kafka_queue_new(consumer_->get()));
  const kafka_error problem(rd_kafka_consumer_close_queue(consumer_->get(), queue.get()));
  const time_point until = now_() + 2s;
  while (rd_kafka_consumer_closed(consumer_->get()) == 0) {
    if (problem || now_() >= until)
      return log_.warn("kafka_leave_unconfirmed", {{"topic", topic_}});
    rd_kafka_queue_poll_callback(queue.get(), 20);
    follow_revocation(/*may_wait=*/false);
  }
}

}  // namespace troupe::kafka
