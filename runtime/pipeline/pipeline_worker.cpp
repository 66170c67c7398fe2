#include "runtime/pipeline/pipeline_worker.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "runtime/pipeline/pipeline_metrics.hpp"
#include "runtime/service/calls/service_client.hpp"

namespace troupe::pipelines {
namespace {

constexpr duration report_period = std::chrono::milliseconds(100);
constexpr duration max_read_wait =
    std::chrono::milliseconds(50);  // A stop waits this long for a source.
constexpr duration default_grace = std::chrono::seconds(30);
constexpr std::uint32_t default_attempts = 5;

stage_rules rules_from(const pipeline_retries& retries, bool is_ordered) {
  return {.is_ordered = is_ordered,
          .attempts = retries.attempts.value_or(default_attempts),
          .counts_rejections = retries.counts_rejections,
          .pause = retries.pause,
          .max_pause = retries.max_pause,
          .give_up_after = retries.give_up_after,
          .grace = retries.attempts ? duration{0} : retries.give_up_after.value_or(default_grace)};
}

std::vector<stage_rules> rules_of(const detail::pipeline_definition& definition) {
  const pipeline_options& options = definition.options;
  std::vector<stage_rules> out;
  for (const detail::stage_definition& step : definition.stages) {
    stage_rules& rules = out.emplace_back(rules_from(step.options.retries, options.ordered));
    rules.concurrent = step.options.max_concurrent();
    rules.deadline = step.options.call_time();
    rules.adapts = step.options.adapts.value_or(!step.options.concurrent);
    rules.traces_hangs =
        step.options.adapts.value_or(true) && !step.options.deadline && !rules.counts_rejections;
  }
  out.push_back(rules_from(options.sink_retries, options.ordered && !definition.sink.keeps_order));
  out.back().max_open_time = definition.sink.write_deadline;
  return out;
}

// It has no text of an error, which may quote an item.
std::string complaint_in(const flow_report& report, const pipeline_status& status) {
  if (report.held > 0) {
    return concat(
        {"failed items stay unacknowledged, because nothing keeps them: ",
         std::to_string(report.held),
         "; give add_pipeline a sink for dead letters, or the node dead_letters_module()"});
  }
  for (std::size_t index = 0; index < report.stages.size(); ++index) {
    const stage_counts& counts = report.stages[index];
    if (counts.stuck == 0) continue;
    return concat({"items keep failing in '", status.stages[index].name, "' with ",
                   to_string(counts.stuck_on), ": ", std::to_string(counts.stuck), " for ",
                   std::to_string(flow::stuck_time.count()), " s or more"});
  }
  return {};
}

bool is_stopping(const detail::service_host& host) {
  const auto permit = host.enter();
  return !permit && permit.error().code == errc::stopping;
}

std::shared_ptr<const detail::letter_store> letter_store_for(
    const detail::pipeline_definition& definition, const detail::tree_parts& node) {
  return !definition.dead_letters.make && definition.letter_codec ? node.letters->lock() : nullptr;
}

pipeline_context context_of_ends(worker_context& worker, const pipeline_worker::dependencies& deps,
                                 const std::weak_ptr<pipeline_inbox>& inbox) {
  const auto wake = [inbox] {
    if (const auto alive = inbox.lock()) alive->wake();
  };
  const auto post = [inbox](std::function<void(error)> function) {
    if (const auto alive = inbox.lock()) return alive->post(std::move(function));
    function(pipeline_inbox::ended());
  };
  // It counts first and asks then, so a stop that begins in between sees the count.
  const auto delay_stop = [host = deps.host, counts = deps.open_requests, delays = deps.delays] {
    const std::shared_ptr<source_delays> alive = delays.lock();
    std::shared_ptr<void> delay = alive ? alive->add(counts) : nullptr;
    if (is_stopping(*host)) delay = nullptr;
    return delay;
  };
  return {.worker = worker,
          .now = [host = deps.host] { return host->now(); },
          .wake = wake,
          .post = post,
          .delay_stop = delay_stop,
          .max_items = deps.state->definition().options.max_items};
}

}  // namespace

pipeline_worker::pipeline_worker(dependencies deps, worker_context& context)
    : deps_(std::move(deps)),
      incarnation_(deps_.state->take_over()),
      definition_(deps_.state->definition()),
      metrics_(deps_.host->parts().node_metrics),
      complaints_(deps_.host->parts().complaints),
      traces_(deps_.host->parts().traces),
      log_(context.log),
      timers_(context.timers),
      may_wait_(definition_.blocks && !deps_.host->parts().is_simulated),
      inbox_(std::make_shared<pipeline_inbox>(deps_.open_requests)),
      flow_(definition_.options.max_items, rules_of(definition_),
            definition_.dead_letters.make ? definition_.dead_letters.write_deadline : duration{0},
            definition_.max_parked),
      status_(deps_.state->status()),
      letter_store_(letter_store_for(definition_, deps_.host->parts())),
      identities_(definition_, context.path, *deps_.host,
                  definition_.dead_letters.make || letter_store_) {
  status_.name = context.path.substr(context.path.find('/') + 1);
  if (status_.has_drained) {
    phase_ = phase::closed;
    inbox_->close();
    return;
  }
  for (const detail::stage_definition& step : definition_.stages) {
    const bool is_adjusted = step.routing_key || step.join || step.attributes ||
                             identities_.has_keys(plain_clients_.size());
    plain_clients_.push_back(
        is_adjusted ? nullptr : dynamic_cast<detail::routed_service_client*>(step.client.get()));
  }
  pipeline_context ends = context_of_ends(context, deps_, inbox_);
  ends.has_idempotency_keys = identities_.has_any_keys();
  ends.identity_prefix = identities_.prefix();
  source_ = definition_.make_source(ends);
  sink_ = definition_.sink.make(ends);
  if (definition_.dead_letters.make) dead_letters_ = definition_.dead_letters.make(ends);
  if (!source_ || !sink_) throw std::invalid_argument("`make` of a source or a sink returned null");
  if (letter_store_ && definition_.letter_codec) {
    detail::letter_store::ends stored =
        letter_store_->connect(status_.name, *definition_.letter_codec, std::move(source_), ends);
    source_ = std::move(stored.source);
    dead_letters_ = std::move(stored.sink);
  }
  deps_.state->attach(ends.wake);
  timers_.after(duration{0}, [this](call_context& first) {
    inbox_->open(first.scope(), [this] { take_turn(); });
    inbox_->end_turn(true, false);
  });
}

pipeline_worker::~pipeline_worker() {
  inbox_->close();
  if (is_replaced()) return;
  try {
    complaints_->set("pipeline/" + status_.name, "");
    if (phase_ == phase::closed) return;
    report_interruption();
    const bool has_begun_drain = std::exchange(phase_, phase::closed) == phase::draining;
    publish(deps_.host->now());
    if (!is_stopping(*deps_.host)) return;
    if (!has_begun_drain) begin_drain();
    close_ends();
  } catch (...) {
    log_.error("pipeline_close_failed",
               {{"pipeline", status_.name}, {"reason", text_of(std::current_exception())}});
  }
}

void pipeline_worker::take_turn() {
  const time_point start = deps_.host->now();
  flow_.advance(start);
  const bool is_woken = inbox_->take(outcomes_);
  has_news_ = has_news_ || !outcomes_.empty();
  apply_outcomes();
  flow_.fail_overdue();
  if (start >= next_report_) discard_cancelled_items();
  acknowledge();
  if (is_woken) inbox_->run_posts();
  if (is_replaced()) return inbox_->close();
  follow_drain(is_woken);
  read(start, is_woken);
  const time_point now = begin_calls();
  sink_->flush();
  if (dead_letters_) dead_letters_->flush();
  if (is_replaced()) return inbox_->close();
  if (phase_ != phase::running && has_nothing_to_drain()) return end_drain(now);
  has_news_ = has_news_ || flow_.under_way() > 0;
  if (has_news_ && now >= next_report_) publish(now);
  set_timer(now);
  const bool has_only_held_items = phase_ == phase::emptying_source && flow_.is_held_up();
  inbox_->end_turn(flow_.has_finished() || (source_has_more_ && flow_.credit() > 0),
                   flow_.under_way() > 0 && !has_only_held_items);
}

// Held items can use up the credit, so that the source never reaches its end.
bool pipeline_worker::has_nothing_to_drain() const {
  if (phase_ == phase::draining && flow_.under_way() == 0) return true;
  return flow_.is_held_up() && (phase_ == phase::draining || flow_.credit() == 0);
}

// The status and the complaint keep the items that are held.
void pipeline_worker::end_drain(time_point now) {
  report_interruption();
  if (phase_ != phase::draining) begin_drain();
  close_ends();
  status_.has_drained = flow_.under_way() == 0;
  if (status_.has_drained) phase_ = phase::closed;
  publish(now);
  phase_ = phase::closed;
  deps_.state->finish_drain();
  inbox_->close();
}

void pipeline_worker::report_interruption() const {
  if (flow_.under_way() == 0) return;
  log_.warn("pipeline_interrupted",
            {{"pipeline", status_.name}, {"unacknowledged", std::to_string(flow_.under_way())}});
}

// A source that is being emptied may wait for others, as an inlet does for a topic.
duration pipeline_worker::poll_period() const {
  const bool waits = phase_ == phase::emptying_source && definition_.poll_period == duration{0};
  return waits ? report_period : definition_.poll_period;
}

void pipeline_worker::acknowledge() {
  const std::vector<std::uint32_t> finished = flow_.take_finished();
  if (finished.empty()) return;
  std::vector<item_origin> origins;
  origins.reserve(finished.size());
  for (const std::uint32_t item : finished) {
    origins.push_back(items_[item]->read.info.origin);
    status_.dropped += items_[item]->is_cancelled ? 1U : 0U;
    cancellable_items_ -= items_[item]->is_cancellable ? 1U : 0U;
    items_[item].reset();
  }
  source_->acknowledge(origins);
  status_.acknowledged += origins.size();
  has_news_ = true;
}

void pipeline_worker::follow_drain(bool is_woken) {
  if (phase_ != phase::running) return;
  if (!is_stopping(*deps_.host) && !(is_woken && deps_.state->is_draining())) return;
  source_has_more_ = source_->begin_drain();
  phase_ = source_has_more_ ? phase::emptying_source : phase::draining;
  if (phase_ == phase::draining) begin_drain();
}

void pipeline_worker::begin_drain() {
  sink_->begin_drain();
  if (dead_letters_) dead_letters_->begin_drain();
}

void pipeline_worker::close_ends() {
  sink_->close();
  if (dead_letters_) dead_letters_->close();
  source_->close();
}

void pipeline_worker::read(time_point now, bool is_woken) {
  if (phase_ == phase::draining) return;
  const bool is_due = poll_period() > duration{0} && now >= next_poll_;
  if (!is_woken && !is_due && !(source_has_more_ && flow_.credit() > 0)) return;
  next_poll_ = now + poll_period();
  const bool waits = may_wait_ && flow_.under_way() == 0;
  detail::read_buffer buffer{
      .credit = flow_.credit(),
      .max_wait = waits ? std::min(definition_.poll_period, max_read_wait) : duration{0},
      .items = std::move(read_items_)};
  source_->read_any(buffer);
  source_has_more_ = !buffer.has_ended && (!buffer.items.empty() || buffer.credit == 0);
  status_.read += buffer.items.size();
  status_.dropped += buffer.dropped;
  has_news_ = has_news_ || buffer.dropped > 0;
  if (may_wait_) flow_.advance(deps_.host->now());  // The new items have not waited meanwhile.
  for (detail::source_item& item : buffer.items) admit(std::move(item));
  buffer.items.clear();
  read_items_ = std::move(buffer.items);
  if (!buffer.has_ended) return;
  phase_ = phase::draining;
  begin_drain();
}

void pipeline_worker::publish(time_point now) {
  const flow_report report = flow_.take_report();
  const bool is_open = phase_ != phase::closed;
  status_.under_way = is_open ? flow_.under_way() : 0;
  status_.bottleneck = is_open && report.bottleneck ? status_.stages[*report.bottleneck].name : "";
  for (std::size_t index = 0; index < report.stages.size(); ++index) {
    const stage_counts& counts = report.stages[index];
    stage_status& total = status_.stages[index];
    total.waiting = is_open ? counts.waiting : 0;
    total.open = is_open ? counts.open : 0;
    total.completed += counts.completed;
    total.retries += counts.retries;
    total.failed += counts.failed;
    total.held_seconds += counts.held_seconds;
  }
  complaints_->set("pipeline/" + status_.name, is_open ? complaint_in(report, status_) : "");
  record_metrics(*metrics_, deps_.state->status(), status_);
  deps_.state->publish(status_);
  next_report_ = now + report_period;
  has_news_ = status_.under_way > 0;
}

void pipeline_worker::set_timer(time_point now) {
  time_point due = std::min(flow_.next_due(), has_news_ ? next_report_ : time_point::max());
  if (phase_ != phase::draining && poll_period() > duration{0}) due = std::min(due, next_poll_);
  for (const detail::sink_definition* sink : {&definition_.sink, &definition_.dead_letters}) {
    if (sink->flush_period > duration{0}) due = std::min(due, now + sink->flush_period);
    if (sink->poll_period > duration{0} && flow_.under_way() > 0)
      due = std::min(due, now + sink->poll_period);
  }
  if (const auto delay = alarm_.set(due, now, std::chrono::microseconds(100))) {
    timers_.after(*delay, [this](call_context& run) {
      static_cast<void>(alarm_.rang(run.now()));
      inbox_->request_turn();
    });
  }
}

}  // namespace troupe::pipelines
