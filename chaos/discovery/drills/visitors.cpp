#include "chaos/discovery/drills/visitors.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::chaos {

namespace {

constexpr duration max_pause = std::chrono::milliseconds(50);  // between the pieces of a request

}  // namespace

std::string compare_responses(const http_case& sent, const simulated_socket& socket,
                              bool is_disturbed) {
  if (is_disturbed && sent.discovers && socket.responses.size() == 1) {
    const http_reply reply(socket.responses[0].bytes);
    if (reply.status == 504 && reply.body.find("the handler has not") != std::string::npos)
      return reply.header("Connection") == "close" ? "" : "stays although its handler is late";
  }
  if (socket.responses.size() != sent.statuses.size())
    return concat({"gets ", std::to_string(socket.responses.size()), " responses"});
  for (std::size_t index = 0; index < sent.statuses.size(); ++index) {
    const http_reply reply(socket.responses[index].bytes);
    const bool may_fail = is_disturbed && sent.discovers && index == 0;
    const bool lacks_cache = is_disturbed && sent.uses_shared_cache && reply.status == 503;
    if (reply.status != sent.statuses[index] && !lacks_cache &&
        !(may_fail && (reply.status == 422 || reply.status >= 500)))
      return concat(
          {"gets status ", std::to_string(reply.status), ": ", reply.body.substr(0, 200)});
    if (const auto defect = find_defect(reply, sent.bytes); !defect.empty())
      return "gets a response, but " + defect;
    const bool is_last = sent.closes && index + 1 == sent.statuses.size();
    if (reply.header("Connection") != (is_last ? "close" : "keep-alive"))
      return "is told wrongly whether its connection stays";
  }
  return sent.closes && socket.ended != socket.responses.back().time
             ? "is not closed after its last response"
             : "";
}

void visitors::start() {
  if (rate_ <= 0 || is_stopped_) return;
  if (cases_.empty()) cases_ = http_cases(rng_);
  const duration mean{static_cast<duration::rep>(1e9 / rate_)};
  world_.clock().call_after(rng_.exponential(mean), [this] {
    if (!is_stopped_) begin_visit();
    start();
  });
}

void visitors::begin_visit() {
  const auto node = static_cast<std::uint32_t>(1 + rng_.below(world_.nodes()));
  auto& port = world_.node(node).port();
  const auto socket =
      world_.node(node).is_up() ? port.connect("10.0.1." + std::to_string(rng_.below(4))) : nullptr;
  if (!socket) return;
  const auto* chosen = &cases_[rng_.below(cases_.size())];
  const bool wants_discovery =
      rng_.chance(0.3);  // These cases are few, but the most exposed to faults.
  while (wants_discovery && !chosen->discovers) chosen = &cases_[rng_.below(cases_.size())];
  const auto& begun = visits_.emplace_back(visit{.sent = *chosen,
                                                 .node = node,
                                                 .socket = socket,
                                                 .began = world_.clock().now(),
                                                 .leaves_early = rng_.chance(0.15)});
  world_.history().other_requests += chosen->discovers ? 1U : 0U;
  const auto cut = rng_.below(chosen->bytes.size());
  port.write(socket, std::string_view(chosen->bytes).substr(0, cut));
  world_.clock().call_after(rng_.between(duration{0}, max_pause),
                            [&port, socket, rest = chosen->bytes.substr(cut)] {
                              if (!socket->has_left) port.write(socket, rest);
                            });
  if (begun.leaves_early)
    world_.clock().call_after(rng_.between(duration{0}, max_pause),
                              [&port, socket, aborts = rng_.chance(0.5)] {
                                aborts ? port.abort(socket) : port.leave(socket);
                              });
}

std::string visitors::find_problem(const visit& finished) const {
  const auto& socket = *finished.socket;
  if (finished.leaves_early) return socket.is_closed ? "" : "has left, and its connection is kept";
  const auto& events = world_.history().events;
  const auto node_end = std::ranges::find_if(events, [&](const event_record& event) {
    using kind = event_record::event_kind;
    return (event.kind == kind::node_stopping || event.kind == kind::node_down) &&
           event.node == finished.node && event.time >= finished.began;
  });
  const bool is_complete = socket.responses.size() >= finished.sent.statuses.size();
  const bool was_interrupted =
      node_end != events.end() && !(is_complete && socket.responses.back().time < node_end->time);
  // A clock that jumps ends the time for a request at once.
  if (!was_interrupted && !scenario_.has_fault({"clock_jump"}))
    return compare_responses(finished.sent, socket, !scenario_.predictable);
  if (socket.responses.size() > finished.sent.statuses.size()) return "gets too many responses";
  const bool was_sent = was_interrupted && finished.began + max_pause < node_end->time;
  return was_sent && !socket.is_reset && socket.responses.empty()
             ? "gets no response from a node that stops"
             : "";
}

void visitors::evaluate() {
  for (const auto& finished : visits_) {
    const auto problem = find_problem(finished);
    if (!problem.empty()) {
      world_.history().violations.push_back(
          {"http_as_documented",
           concat({"n", std::to_string(finished.node), ": '", finished.sent.name, "' ", problem})});
    }
    world_.node(finished.node).port().leave(finished.socket);
  }
}

}  // namespace troupe::chaos
