#include "runtime/modules/kafka/topic_feed.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

namespace troupe::kafka {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_batch_records = 1000;

const kafka_feed_options& checked(const kafka_feed_options& options) {
  check_topic(options.topic);
  check_topic(options.dead_letter_topic);
  if (!options.output_topic.empty()) check_topic(options.output_topic);
  if (std::set{options.topic, options.output_topic, options.dead_letter_topic}.size() < 3)
    throw std::invalid_argument("input, output and dead letters need three different topics");
  if (options.group.empty() || options.concurrent == 0 || options.deadline <= 0s)
    throw std::invalid_argument("a feed needs a group, and `concurrent` and `deadline` above 0");
  return options;
}

bool is_due(const partition_state& partition, time_point now) {
  if (now < partition.next_attempt) return false;
  if (partition.in_process > 0 || !partition.waiting.empty()) return true;
  return partition.handler && partition.position >= partition.end &&
         now >= partition.last_batch + 1s;
}

bool is_replayed(const partition_state& partition, const kafka_record& record) {
  return record.offset < partition.replay_end;
}

// A batch is replayed wholly or not at all.
void fill_batch(partition_state& partition) {
  std::vector<kafka_record>& batch = partition.batch;
  while (batch.size() < max_batch_records && !partition.waiting.empty()) {
    kafka_record& next = partition.waiting.front();
    if (!batch.empty() && is_replayed(partition, next) != is_replayed(partition, batch.front()))
      break;
    partition.waiting_bytes -= bytes_of(next);
    batch.push_back(std::move(next));
    partition.waiting.pop_front();
  }
  partition.in_process = batch.size();
}

}  // namespace

void check_topic(const std::string& name) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= 249 && std::ranges::all_of(name, is_allowed)) return;
  throw std::invalid_argument(
      fmt::format("'{}' is no name of a topic: use 1 to 249 letters, digits, '.', '_' and '-'",
                  clean_text(name)));
}

topic_feed::topic_feed(const kafka_settings& settings, const kafka_feed_options& options,
                       handler_factory make_handler, const logger& log,
                       const std::shared_ptr<const thread_clock>& clock)
    : options_(checked(options)),
      make_handler_(std::move(make_handler)),
      log_(log),
      clock_(clock),
      publisher_(properties_of(settings), options, log),
      member_(settings, options, state_, log, clock) {}

// The steps handle all failures of brokers and handlers. Only a lack of memory is left, after which a next step
// might commit past a record that this one has lost, so the process ends.
void topic_feed::start(group& parent, const std::string& name) {
  // NOLINTBEGIN(bugprone-exception-escape)
  consumer_.start(parent, name + "_consumer",
                  [this](const std::stop_token&) noexcept { member_.step(); });
  processor_.start(parent, name + "_processor",
                   [this](const std::stop_token& token) noexcept { process(token); });
  // NOLINTEND(bugprone-exception-escape)
}

void topic_feed::stop() {
  processor_.stop();
  consumer_.stop();
  member_.finish();
  const std::lock_guard hold(state_.lock);
  state_.partitions.clear();
}

feed_status topic_feed::status() const {
  const std::lock_guard hold(state_.lock);
  feed_status out = state_.totals;
  std::vector<std::string> problems{state_.fetch_problem, state_.publish_problem,
                                    state_.commit_problem, state_.expiry_problem};
  for (const auto& [number, partition] : state_.partitions) {
    ++out.partitions;
    out.paused += partition->is_paused ? 1U : 0U;
    out.lag += partition->waiting.size() + partition->in_process;
    if (partition->position >= 0 && partition->end > partition->position)
      out.lag += static_cast<std::uint64_t>(partition->end - partition->position);
    if (!partition->problem.empty() && problems.size() < 7)
      problems.push_back(fmt::format("partition {} waits: {}", number, partition->problem));
  }
  std::erase(problems, "");
  out.problem = join(problems, "; ");
  return out;
}

void topic_feed::process(const std::stop_token& stop) {
  const std::shared_ptr<partition_state> partition = take_batch(stop);
  if (!partition) return;
  process_batch(*partition, stop);
  const std::lock_guard hold(state_.lock);
  partition->is_busy = false;
  state_.changed.notify_all();
}

std::shared_ptr<partition_state> topic_feed::take_batch(const std::stop_token& stop) {
  std::shared_ptr<partition_state> next;
  std::unique_lock hold(state_.lock);
  state_.changed.wait_for(hold, stop, 100ms, [&] {
    const time_point now = clock_->now();
    for (const auto& [number, partition] : state_.partitions) {
      if (is_due(*partition, now) && (!next || partition->last_batch < next->last_batch))
        next = partition;
    }
    return next != nullptr;
  });
  if (!next) return nullptr;
  if (next->replay_end < 0) {
    hold.unlock();
    persist([&] { return take_over(stop); }, stop);
    return nullptr;
  }
  if (next->batch.empty()) fill_batch(*next);
  next->is_busy = true;
  return next;
}

error topic_feed::take_over(const std::stop_token& stop) {
  std::unique_lock hold(state_.lock);
  partition_map added = state_.partitions;
  std::erase_if(added, [](const auto& each) { return each.second->replay_end >= 0; });
  hold.unlock();
  if (added.empty()) return {};
  auto ends = member_.read_replay_ends(added);
  if (!ends) return ends.error();
  if (error problem = publisher_.recall(stop)) return problem;
  hold.lock();
  for (const auto& [number, partition] : added)
    partition->replay_end = std::max<std::int64_t>((*ends)[number], 0);
  return {};
}

outcome topic_feed::call_handler(partition_state& partition, const std::stop_token& stop) try {
  if (!partition.handler) partition.handler = make_handler_(partition.number);
  return partition.handler->process(partition.batch, stop);
} catch (const std::exception& problem) {
  return {.problem = problem.what(), .keep_from = partition.safe};
}

void topic_feed::process_batch(partition_state& partition, const std::stop_token& stop) {
  std::vector<kafka_record>& batch = partition.batch;
  outcome result = call_handler(partition, stop);
  // An earlier owner has published all that these records gave it. What is found again may have begun before
  // the replay, so any earlier output with its id counts.
  if (!batch.empty() && is_replayed(partition, batch.front())) {
    for (output& each : result.outputs) each.continues_earlier = true;
  }
  for (output& each : result.outputs) publisher_.add(std::move(each));
  for (const auto& [index, reason] : result.rejected)
    publisher_.add_dead_letter(batch.at(index), reason);
  if (!persist([&] { return publisher_.flush(stop); }, stop)) return;

  const std::lock_guard hold(state_.lock);
  if (result.done > 0) partition.processed = batch.at(result.done - 1).offset + 1;
  batch.erase(batch.begin(), batch.begin() + static_cast<std::ptrdiff_t>(result.done));
  if (result.done > 0 || result.problem.empty()) partition.backoff = 0s;
  if (!result.problem.empty())
    partition.backoff = std::clamp<duration>(2 * partition.backoff, 20ms, 2s);

  partition.safe = std::min(partition.processed, result.keep_from.value_or(partition.processed));
  partition.in_process = batch.size();
  partition.problem = clean_text(result.problem);
  partition.last_batch = clock_->now();
  partition.next_attempt = partition.last_batch + std::max(partition.backoff, result.retry_after);
  state_.totals.records += result.done;
  state_.totals.outputs = publisher_.totals().outputs;
  state_.totals.dead_letters = publisher_.totals().dead_letters;
  state_.totals.repetitions = publisher_.totals().repetitions;
}

bool topic_feed::persist(const std::function<error()>& step, const std::stop_token& stop) {
  do {
    error problem;
    try {
      problem = step();
    } catch (const std::exception& failure) {  // for example, a certificate that is gone
      problem = {errc::unavailable, failure.what()};
    }
    std::unique_lock hold(state_.lock);
    if (problem && state_.publish_problem.empty())
      log_.warn("kafka_publishing_waits", {{"reason", problem.text}});
    state_.publish_problem = problem.text;
    if (!problem) return true;
    state_.changed.wait_for(hold, stop, 250ms, [] { return false; });
  } while (!stop.stop_requested());
  return false;
}

}  // namespace troupe::kafka
