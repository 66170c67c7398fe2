#include "runtime/pipeline/pipeline_worker.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "runtime/pipeline/pipeline_metrics.hpp"

namespace troupe::pipelines {
namespace {

constexpr duration report_period = std::chrono::milliseconds(100);
constexpr duration max_read_wait =
    std::chrono::milliseconds(50);  // A stop waits this long for a source.

stage_rules rules_from(const pipeline_retries& retries, bool is_ordered) {
  return {.is_ordered = is_ordered,
          .attempts = retries.attempts,
          .counts_rejections = retries.counts_rejections,
          .pause = retries.pause,
          .max_pause = retries.max_pause};
}

std::vector<stage_rules> rules_of(const detail::pipeline_definition& definition) {
  const pipeline_options& options = definition.options;
  std::vector<stage_rules> out;
  for (const detail::stage_definition& step : definition.stages) {
    out.push_back(rules_from(step.options.retries, options.ordered));
    out.back().concurrent = step.options.concurrent;
  }
  out.push_back(rules_from(options.sink_retries, options.ordered && !definition.sink.keeps_order));
  return out;
}

/// A key that is too long for a call still keeps its order.
detail::shared_attributes with_routing_key(const std::string& key,
                                           const detail::shared_attributes& others) {
  if (key.empty() || key.size() > max_routing_key_bytes) return others;
  return detail::merged(std::make_shared<call_attributes>(call_attributes{.routing_key = key}),
                        others);
}

error function_error() {
  return {errc::bad_input, "a function of the stage threw: " + text_of(std::current_exception())};
}

}  // namespace

pipeline_worker::pipeline_worker(dependencies deps, worker_context& context)
    : deps_(std::move(deps)),
      definition_(deps_.state->definition()),
      metrics_(deps_.host->parts().node_metrics),
      traces_(deps_.host->parts().traces),
      log_(context.log),
      timers_(context.timers),
      may_wait_(definition_.blocks && !deps_.host->parts().is_simulated),
      inbox_(std::make_shared<pipeline_inbox>(deps_.open_requests)),
      flow_(definition_.options.max_items, rules_of(definition_)),
      status_(deps_.state->status()) {
  status_.name = context.path.substr(context.path.find('/') + 1);
  if (status_.has_drained) {
    phase_ = phase::closed;
    inbox_->close();
    return;
  }
  pipeline_context ends{context, [host = deps_.host] { return host->now(); },
                        [inbox = std::weak_ptr(inbox_)] {
                          if (const auto alive = inbox.lock()) alive->wake();
                        }};
  source_ = definition_.make_source(ends);
  sink_ = definition_.sink.make(ends);
  if (definition_.dead_letters.make) dead_letters_ = definition_.dead_letters.make(ends);
  if (!source_ || !sink_) throw std::invalid_argument("`make` of a source or a sink returned null");
  deps_.state->attach(ends.wake);
  timers_.after(duration{0}, [this](call_context& first) {
    inbox_->open(first.scope(), [this] { take_turn(); });
    inbox_->end_turn(true, false);
  });
}

pipeline_worker::~pipeline_worker() {
  inbox_->close();
  if (phase_ == phase::closed) return;
  try {
    if (flow_.under_way() > 0) {
      log_.warn("pipeline_interrupted", {{"pipeline", status_.name},
                                         {"unacknowledged", std::to_string(flow_.under_way())}});
    }
    phase_ = phase::closed;
    publish(deps_.host->now());
    if (is_node_stopping()) source_->close();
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
  for (pipeline_inbox::outcome& outcome : outcomes_) apply(outcome);
  outcomes_.clear();
  acknowledge();
  follow_drain(is_woken);
  read(start, is_woken);
  const time_point now = deps_.host->now();
  while (std::optional<flow_call> call = flow_.next_call()) execute(*std::move(call), now);
  sink_->flush();
  if (dead_letters_) dead_letters_->flush();
  if (phase_ == phase::draining && flow_.under_way() == 0) {
    source_->close();
    phase_ = phase::closed;
    status_.has_drained = true;
    publish(now);
    deps_.state->finish_drain();
    return inbox_->close();
  }
  has_news_ = has_news_ || flow_.under_way() > 0;
  if (has_news_ && now >= next_report_) publish(now);
  set_timer(now);
  inbox_->end_turn(source_has_more_ && flow_.credit() > 0, flow_.under_way() > 0);
}

void pipeline_worker::apply(pipeline_inbox::outcome& outcome) {
  const std::optional<std::size_t> stage = flow_.stage_of(outcome.ticket);
  if (!stage) return;  // A sink has called its receipt twice.
  if (!outcome.response) return flow_.fail(outcome.ticket, outcome.response.error());
  if (*stage >= definition_.stages.size()) return flow_.complete(outcome.ticket, {});
  const detail::item_transform& transform = definition_.stages[*stage].transform;
  if (!transform) return flow_.complete(outcome.ticket, {&*outcome.response, 1});
  outputs_.clear();
  try {
    transform(*outcome.response, outputs_);
  } catch (...) {
    return flow_.fail(outcome.ticket, function_error());
  }
  if (outputs_.size() <= definition_.options.max_outputs)
    return flow_.complete(outcome.ticket, outputs_);
  flow_.fail(outcome.ticket,
             {errc::too_large, concat({"the stage made ", std::to_string(outputs_.size()),
                                       " items of one; raise max_outputs"})});
}

void pipeline_worker::acknowledge() {
  const std::vector<std::uint32_t> finished = flow_.take_finished();
  if (finished.empty()) return;
  std::vector<item_origin> origins;
  origins.reserve(finished.size());
  for (const std::uint32_t item : finished) {
    origins.push_back(items_[item].read.info.origin);
    items_[item] = {};
  }
  source_->acknowledge(origins);
  status_.acknowledged += origins.size();
}

bool pipeline_worker::is_node_stopping() const {
  const auto permit = deps_.host->enter();
  return !permit && permit.error().code == errc::stopping;
}

void pipeline_worker::follow_drain(bool is_woken) {
  if (phase_ != phase::running) return;
  if (!is_node_stopping() && !(is_woken && deps_.state->is_draining())) return;
  source_has_more_ = source_->begin_drain();
  phase_ = source_has_more_ ? phase::emptying_source : phase::draining;
}

void pipeline_worker::read(time_point now, bool is_woken) {
  if (phase_ == phase::draining) return;
  const bool is_due = definition_.poll_period > duration{0} && now >= next_poll_;
  if (!is_woken && !is_due && !(source_has_more_ && flow_.credit() > 0)) return;
  next_poll_ = now + definition_.poll_period;
  const bool waits = may_wait_ && flow_.under_way() == 0;
  detail::read_buffer buffer{
      .credit = flow_.credit(),
      .max_wait = waits ? std::min(definition_.poll_period, max_read_wait) : duration{0},
      .items = std::move(read_items_)};
  source_->read_any(buffer);
  source_has_more_ = !buffer.has_ended && (!buffer.items.empty() || buffer.credit == 0);
  if (buffer.has_ended) phase_ = phase::draining;
  status_.read += buffer.items.size();
  status_.dropped += buffer.dropped;
  has_news_ = has_news_ || buffer.dropped > 0;
  if (waits) flow_.advance(deps_.host->now());  // No stage has held anything up meanwhile.
  for (detail::source_item& item : buffer.items) admit(std::move(item));
  buffer.items.clear();
  read_items_ = std::move(buffer.items);
}

// With an id, the calls for an item count as nested, which a node still takes while it drains.
void pipeline_worker::admit(detail::source_item item) {
  const std::uint32_t number = flow_.admit(item.value, item.info.key);
  if (number >= items_.size()) items_.resize(number + std::size_t{1});
  open_item& added = items_[number];
  added.read = std::move(item);
  item_info& info = added.read.info;
  added.attributes = with_routing_key(info.key, info.attributes);
  deps_.host->assign_ids(added.id, info.trace);
  added.span = start_span(traces_, status_.name, info.trace);
}

void pipeline_worker::execute(flow_call call, time_point now) {
  open_item& item = items_[call.item];
  if (item.span.is_recorded()) item.span.event(status_.stages[call.stage].name);
  if (call.failure) return write_dead_letter(call);
  if (call.stage == definition_.stages.size())
    return sink_->write_any(call.value, item.read.info, {inbox_, call.ticket});
  if (!definition_.stages[call.stage].client)
    return inbox_->add(call.ticket, std::move(call.value));
  call_stage(std::move(call), now);
}

void pipeline_worker::call_stage(flow_call call, time_point now) {
  const detail::stage_definition& step = definition_.stages[call.stage];
  const open_item& item = items_[call.item];
  std::string own_key;
  try {
    if (step.routing_key) own_key = step.routing_key(call.value);
  } catch (...) {
    return inbox_->add(call.ticket, function_error());
  }
  const std::string& key = step.routing_key ? own_key : item.read.info.key;
  const std::shared_ptr<detail::service_client> of_key =
      step.client_for_key && !key.empty() ? step.client_for_key(key) : nullptr;
  (of_key ? of_key : step.client)
      ->send(
          {.content = std::move(call.value),
           .deadline = detail::deadline_after(now, step.options.deadline),
           .id = item.id,
           .trace = item.read.info.trace,
           .attributes = detail::merged(
               step.attributes, step.routing_key ? with_routing_key(key, item.read.info.attributes)
                                                 : item.attributes)},
          [inbox = inbox_, ticket = call.ticket](detail::any_result response) {
            inbox->add(ticket, std::move(response));
          });
}

void pipeline_worker::write_dead_letter(const flow_call& call) {
  open_item& item = items_[call.item];
  const auto& [stage, reason, attempts] = *call.failure;
  const std::string& stage_name = status_.stages[stage].name;
  const write_receipt done(inbox_, call.ticket);
  item.span.fail(reason.code);
  if (dead_letters_) {
    return dead_letters_->write_any(definition_.to_failed_item({.value = item.read.value,
                                                                .stage = stage_name,
                                                                .reason = reason,
                                                                .attempts = attempts}),
                                    item.read.info, done);
  }
  if (source_->reject(item.read.info, reason, done)) return;
  log_.warn("pipeline_dead_letter",
            {{"pipeline", status_.name},
             {"stage", stage_name},
             {"stream", std::to_string(item.read.info.origin.stream)},
             {"offset", std::to_string(item.read.info.origin.offset)},
             {"code", std::string(to_string(reason.code))},
             {"reason", reason.text}},
            {item.id, item.read.info.trace});
  done();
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
  record_metrics(*metrics_, deps_.state->status(), status_);
  deps_.state->publish(status_);
  next_report_ = now + report_period;
  has_news_ = status_.under_way > 0;
}

void pipeline_worker::set_timer(time_point now) {
  time_point due = std::min(flow_.next_due(), has_news_ ? next_report_ : time_point::max());
  if (phase_ != phase::draining && definition_.poll_period > duration{0})
    due = std::min(due, next_poll_);
  for (const duration period :
       {definition_.sink.poll_period, definition_.dead_letters.poll_period}) {
    if (period > duration{0} && flow_.under_way() > 0) due = std::min(due, now + period);
  }
  if (const auto delay = alarm_.set(due, now, std::chrono::microseconds(100))) {
    timers_.after(*delay, [this](call_context& run) {
      static_cast<void>(alarm_.rang(run.now()));
      inbox_->request_turn();
    });
  }
}

}  // namespace troupe::pipelines
