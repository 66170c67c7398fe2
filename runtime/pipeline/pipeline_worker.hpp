#pragma once

#include <troupe/dead_letters.hpp>
#include <troupe/keeper.hpp>
#include <troupe/module/alarm.hpp>

#include "actors/pipelines/flow.hpp"
#include "runtime/pipeline/item_identities.hpp"
#include "runtime/pipeline/pipeline_inbox.hpp"
#include "runtime/pipeline/pipeline_state.hpp"
#include "runtime/pipeline/source_delays.hpp"
#include "runtime/service/service_host.hpp"

namespace troupe::pipelines {

/// The supervised worker of a pipeline. It owns the source and the sinks, and executes the orders of a `flow`. It
/// works in turns: take the responses, acknowledge, read, call. It has a thread of its own if the source or a sink blocks.
class pipeline_worker {
 public:
  struct dependencies {
    std::shared_ptr<pipeline_state> state;
    std::shared_ptr<detail::service_host> host;
    std::shared_ptr<const request_counts> open_requests;  // for which the stop of the node waits
    std::weak_ptr<source_delays> delays;
  };

  pipeline_worker(dependencies deps, worker_context& context);
  pipeline_worker(const pipeline_worker&) = delete;  // Its timers refer to it.
  pipeline_worker& operator=(const pipeline_worker&) = delete;
  ~pipeline_worker();

  /// Nobody calls it. With this request, no cluster offers it and no key of `services` changes it.
  void operator()(const detail::keeper_request& /*request*/) const {}

 private:
  enum class phase : std::uint8_t { running, emptying_source, draining, closed };

  /// The calls for a stage of `then_grouped` that become one.
  struct call_group {
    std::size_t stage = 0;
    std::vector<std::uint64_t> tickets = {};
    std::vector<detail::any_value> values = {};
    bool is_repeated = false;  // One of them is.
  };

  struct open_item {
    explicit open_item(detail::source_item&& item) : read(std::move(item)) {}

    detail::source_item read;
    // It is not in `read`, because a sink may offer several pieces with that info to another pipeline.
    std::string identity = {};
    request_id id = {};
    detail::shared_attributes attributes = {};  // with the routing key and `cancel`
    trace_span span = {};
    bool is_cancellable = false;
    bool is_cancelled = false;  // A piece was discarded.
  };

  /// It must then leave the source, the sinks and the status to its successor.
  [[nodiscard]] bool is_replaced() const { return deps_.state->incarnation() != incarnation_; }
  void take_turn();
  void acknowledge();
  void follow_drain(bool is_woken);
  void read(time_point now, bool is_woken);
  void begin_drain();
  void close_ends();
  [[nodiscard]] bool has_nothing_to_drain() const;
  void end_drain(time_point now);
  void report_interruption() const;
  [[nodiscard]] duration poll_period() const;
  void publish(time_point now);
  void set_timer(time_point now);

  // The way of an item, in pipeline_worker_items.cpp.
  void admit(detail::source_item&& item);
  /// Returns the time afterwards.
  [[nodiscard]] time_point begin_calls();
  void execute(flow_call& call, time_point now);
  void call_stage(flow_call& call, time_point now);
  /// For a stage that is not among the `plain_clients_`.
  void adjust_and_send(const flow_call& call, detail::outgoing_request request);
  [[nodiscard]] std::string idempotency_key_of(const flow_call& call) const;
  void call_with_group(time_point now);
  void write(const flow_call& call);
  void write_dead_letter(const flow_call& call);
  void apply_outcomes();
  void apply(pipeline_inbox::outcome& outcome);
  void apply_failure(std::size_t stage, const pipeline_inbox::outcome& outcome);
  [[nodiscard]] bool is_for_client(const error& reason) const;
  void apply_to_group(const detail::stage_definition& step, pipeline_inbox::outcome& outcome);
  void pass_on(const detail::stage_definition& step, std::uint64_t ticket,
               detail::any_value& response);
  void transform_and_pass_on(const detail::stage_definition& step, std::uint64_t ticket,
                             const detail::any_value& response);
  [[nodiscard]] bool discard_if_cancelled(std::uint64_t ticket);
  void discard_cancelled_items();
  /// Returns whether the item is cancelled. The caller then discards a piece of it.
  [[nodiscard]] bool note_cancellation(std::uint32_t number);

  const dependencies deps_;
  const std::uint64_t incarnation_;
  const detail::pipeline_definition& definition_;
  const std::shared_ptr<metric_registry> metrics_;
  const std::shared_ptr<detail::health_complaints> complaints_;
  const std::shared_ptr<detail::tracer> traces_;
  const logger log_;
  const worker_timers timers_;
  const bool may_wait_;
  const std::shared_ptr<pipeline_inbox> inbox_;
  flow flow_;
  pipeline_status status_;
  const std::shared_ptr<const detail::letter_store> letter_store_;  // null unless it is used
  const item_identities identities_;
  // By stage, the client of a local service whose calls need no adjustment, or else null.
  std::vector<detail::service_client*> plain_clients_;
  std::vector<std::optional<open_item>> items_;  // by their numbers in `flow_`
  std::unique_ptr<detail::any_source> source_;
  std::unique_ptr<detail::any_sink> sink_;
  std::unique_ptr<detail::any_sink> dead_letters_;  // of the program or the store; may be null
  std::uint32_t cancellable_items_ = 0;
  call_group next_group_;
  // The tickets of each open group, by the first of them.
  std::unordered_map<std::uint64_t, std::vector<std::uint64_t>> open_groups_;
  phase phase_ = phase::running;
  bool source_has_more_ = false;
  time_point next_poll_ = {};
  time_point next_report_ = {};
  bool has_news_ = true;  // that are not published
  alarm alarm_;
  // These only keep their memory between turns.
  std::vector<pipeline_inbox::outcome> outcomes_;
  std::vector<detail::any_value> outputs_;
  std::vector<detail::any_value> parts_;
  std::vector<detail::source_item> read_items_;
};

}  // namespace troupe::pipelines
