#include "chaos/selftest/forwarding_model.hpp"

#include <troupe/discovery/capture.hpp>

#include <algorithm>
#include <stdexcept>

#include "runtime/apps/discovery/wire/discover_response.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

template <class... Numbers>
std::string list_of(Numbers... numbers) {
  return (... + concat({" ", std::to_string(static_cast<std::int64_t>(numbers))}));
}

// A budget travels as a decimal fraction, which may cost a nanosecond.
std::int64_t microseconds_of(time_point time) {
  return std::chrono::round<std::chrono::microseconds>(time.time_since_epoch()).count();
}

class discovery_prediction {
 public:
  discovery_prediction(const planned_discovery& plan, time_point now)
      : plan_(plan), settings_(plan.settings), now_(now) {}

  request_events play() {
    const auto budget = plan_.body.deadline.value_or(settings_.discovery.deadline);
    deadline_ = plan_.request.received + budget;
    auto response = rejection(budget);
    if (!response && plan_.is_in_cluster) response = forward();
    if (!response) response = discover("a", deadline_);
    if (!response) return events_;
    if (plan_.is_in_cluster && response->headers.empty())
      response->headers.emplace_back("Troupe-Node", "a");
    if (plan_.is_in_cluster && plan_.is_partitioned)
      response->headers.emplace_back("Troupe-Cluster", "partitioned");
    events_.add_response(now_, *response);
    return events_;
  }

 private:
  static constexpr std::size_t parallel_groups = 32;

  static http_response failure(errc code) { return error_response({code, "any text"}); }

  std::optional<http_response> rejection(duration budget) {
    const auto& messages = plan_.body.messages;
    const auto is_too_long = [&](const wire::request_message& message) {
      return message.bytes.size() > settings_.ingest.message_limit_bytes;
    };
    if (messages.size() > settings_.ingest.group_budget_messages ||
        std::ranges::any_of(messages, is_too_long))
      return failure(errc::too_large);
    if (budget > settings_.discovery.deadline_limit) return failure(errc::bad_input);
    const auto waited = now_ - plan_.request.received;
    if (waited <= budget / 2 || waited <= settings_.admission.target) return std::nullopt;
    // A client that allows less than half of the usual time does not spend the error budget.
    if (budget >= settings_.discovery.deadline / 2) events_.add(now_, "a counts a rejection");
    return failure(errc::overloaded);
  }

  void expire_after(time_point time) {
    events_.add(now_, "expires" + list_of(microseconds_of(time + 2s)));
  }

  /// Returns `nullopt` if the member "a" has to do the work.
  std::optional<http_response> forward() {
    expire_after(deadline_);
    if (plan_.body.capture.size() <= settings_.cluster.message_limit_bytes) {
      events_.add_call(now_,
                       {.hedge_after = (deadline_ - plan_.request.received) / 2,
                        .priority = static_cast<call_priority>(plan_.body.priority),
                        .hedges_as_retries = true,
                        .cancels_if_local = true},
                       deadline_, {plan_.request.id, plan_.request.trace});
      now_ += plan_.call_delay;
      if (plan_.call_error == errc::deadline_exceeded) return failure(errc::deadline_exceeded);
      if (plan_.call_error == errc::none) {
        auto response = discover("b", now_ + std::max<duration>(1ms, (deadline_ - now_) * 4 / 5));
        response->headers.emplace_back("Troupe-Node", "b");
        if (response->status != 503) return response;
      }
    }
    now_ += plan_.thread_delay;
    return std::nullopt;
  }

  [[nodiscard]] result<wire::discover_response> read_input() const {
    const auto& body = plan_.body;
    wire::discover_response out;
    out.input = body.name.empty() ? "request" : body.name;
    out.has_details = plan_.has_details;
    result<ingest_result> read = ingest_result{};
    if (body.capture.empty()) {
      read->groups = {wire::group_of(body)};
    } else {
      const std::vector<std::uint8_t> bytes(body.capture.begin(), body.capture.end());
      read = read_capture(bytes, out.input,
                          {.group_budget_bytes = settings_.ingest.group_budget_bytes,
                           .group_budget_messages = settings_.ingest.group_budget_messages,
                           .message_limit_bytes = settings_.ingest.message_limit_bytes,
                           .seed = settings_.node.seed});
      if (!read) return read.error();
    }
    out.unused = read->report.rejected;
    out.read_as = read->report.read_as;
    out.notes = read->report.notes;
    for (const auto& group : read->groups) {
      const bool is_wanted =
          body.groups.empty() || std::ranges::count(body.groups, group->name) > 0;
      if (is_wanted && !group->messages.empty()) out.groups.push_back({group});
    }
    if (!read->report.problem.empty()) {
      out.error = {errc::bad_input, read->report.problem};
    } else if (out.groups.empty()) {
      out.error = {errc::bad_input, body.groups.empty()
                                        ? "the input has no message with payload"
                                        : "no group with payload has one of these names"};
    }
    return out;
  }

  [[nodiscard]] discovery_request request_for(traffic_group_ptr input, duration budget) const {
    const auto& body = plan_.body;
    return {.id = plan_.request.id,
            .trace = plan_.request.trace,
            .input = std::move(input),
            .mode = body.mode.value_or(*wire::mode_named(settings_.discovery.mode)),
            .level = body.level.value_or(*wire::level_named(settings_.discovery.level)),
            .budget = budget,
            .seed = body.seed.value_or(settings_.node.seed),
            .use_cache = body.use_cache,
            .client = plan_.request.client,
            .priority = body.priority,
            .fallbacks = body.fallbacks.value_or(discovery_request().fallbacks),
            .only_stages = {}};
  }

  /// Returns `nullopt` if the client has left before all groups have begun.
  std::optional<http_response> discover(std::string_view member, time_point deadline) {
    auto answer = read_input();
    if (!answer) return failure(answer.error().code);
    if (answer->groups.empty()) return response_of(*answer);
    const bool is_local = member == "a";
    if (is_local) expire_after(std::max(deadline, now_));
    std::multiset<time_point> free_slots;
    while (free_slots.size() < parallel_groups) free_slots.insert(now_);
    for (std::size_t index = 0; index < answer->groups.size(); ++index) {
      // The first groups begin together, also if one of them ends at once.
      const auto begin = free_slots.extract(free_slots.begin()).value();
      if (is_local && index >= parallel_groups && plan_.leave_time && *plan_.leave_time < begin)
        return std::nullopt;
      const auto& script = (is_local ? plan_.local_groups : plan_.remote_groups).at(index);
      auto& group = answer->groups[index];
      events_.add_group(begin, member, request_for(group.input, deadline - begin));
      group.outcome = script.outcome;
      free_slots.insert(begin + script.cost + (is_local ? plan_.thread_delay : 0ns));
    }
    now_ = *free_slots.rbegin();
    return response_of(*answer);
  }

  [[nodiscard]] http_response response_of(wire::discover_response answer) const {
    auto problem = answer.error;
    const auto has_result = [](const wire::group_result& group) { return !!group.outcome; };
    if (std::ranges::any_of(answer.groups, has_result)) {
      problem = {};
    } else if (!answer.groups.empty()) {
      problem = answer.groups.back().outcome.error();
    }
    if (!answer.error) answer.error = problem;
    const bool is_binary = plan_.request.header("Accept") == "application/x-protobuf";
    return {.status = http_status_of(problem.code),
            .content_type = is_binary ? "application/x-protobuf" : "application/json",
            .body = is_binary ? wire::to_protobuf(answer) : wire::to_json(answer, false),
            .retry_after = problem.retry_after};
  }

  const planned_discovery& plan_;
  const options& settings_;
  time_point now_;
  time_point deadline_;
  request_events events_;
};

}  // namespace

void request_events::add_call(time_point time, const call_options& calls, time_point deadline,
                              const log_context& ids) {
  add(time, concat({"calls '", calls.member, "'",
                    list_of(microseconds_of(deadline), calls.hedge_after.count(), calls.priority,
                            calls.hedges_as_retries, calls.cancels_if_local, ids.request.value,
                            ids.trace.high, ids.trace.low)}));
}

void request_events::add_group(time_point time, std::string_view member,
                               const discovery_request& request) {
  const auto& [first, second, third] = request.fallbacks;
  add(time,
      concat({member, " discovers ", request.input->name, " ", to_string(hash_of(*request.input)),
              " until",
              list_of(microseconds_of(time + request.budget), request.id.value, request.trace.high,
                      request.trace.low, request.client.value, request.mode, request.level,
                      request.seed, request.use_cache, request.priority, first, second, third)}));
}

// The texts of errors are not predicted.
void request_events::add_response(time_point time, const http_response& response) {
  auto text = "responds" + list_of(response.status);
  if (!response.body.starts_with("{\"error\"")) {
    text += list_of(response.retry_after.count(), std::hash<std::string>()(response.body));
    text += concat({" ", response.content_type});
    for (const auto& [name, value] : response.headers) text += concat({" ", name, "=", value});
  }
  add(time, text);
}

void request_events::compare_with(const request_events& expected) const {
  if (events_ == expected.events_) return;
  const auto [actual, predicted] = std::ranges::mismatch(events_, expected.events_);
  throw std::runtime_error(concat(
      {"a request to a cluster: '", actual == events_.end() ? "" : *actual,
       "', and the model says '", predicted == expected.events_.end() ? "" : *predicted, "'"}));
}

request_events predict_discovery(const planned_discovery& plan, time_point now) {
  return discovery_prediction(plan, now).play();
}

}  // namespace troupe::chaos
