// How connections end: a client leaves, a time limit passes, or the node stops.

#include <tuple>

#include "chaos/discovery/drills/route_drill.hpp"

namespace troupe::chaos {

void route_drill::check_departures() {
  for (const bool resets : {false, true}) {
    const auto socket = routes_.open(http_text(work_, "", "body"));
    {
      const auto held = routes_.take();
      resets ? node_.node().port().abort(socket) : routes_.leave(socket);
      node_.wait(1ms);
      const auto used = node_.node().port().count().held;
      node_.expect(held.request.stop.stop_requested() && used.slots == 1 && used.body_bytes == 4,
                   "a request whose client has left is asked to stop, and keeps its slot");
    }
    expect_outcome(socket, "499 closed", "a request whose client has left");
  }
  node_.expect(log_.take("http_handler_failed").empty() && routes_.take_overloads() == 0,
               "a handler may drop a request for which nobody waits");
  const auto cancelled = node_.metrics().sum("troupe_http_requests_total", "status=\"499\"");
  node_.node().port().abort(routes_.open(http_text(work_, "Content-Length: 1\r\n")));
  node_.wait(0s);
  node_.expect_equal(node_.metrics().sum("troupe_http_requests_total", "status=\"499\""),
                     cancelled + 1, "the count of cancelled requests after a broken upload");

  // The server sees the end of the input while it writes the first response.
  const auto slow = routes_.open(http_text(work_));
  slow->reads = false;
  routes_.take().respond({});
  node_.wait(0s);
  routes_.leave(slow);
  expect_outcome(slow, "200 open", "a response whose client has closed its sending side");
  slow->reads = true;
  routes_.write(slow, "");
  expect_outcome(slow, "200 closed", "a response that such a client has read");
  routes_.leave_all();
}

/// Passes through the phases of a connection, pauses in each, and returns in that of `stalled_phase`.
/// Returns the time at which the server has to end that phase.
time_point route_drill::advance_to(stall stalled_phase, const socket_ptr& socket,
                                   const std::string& line, std::optional<held_request>& held) {
  time_point due;
  const auto stays = [&](stall phase, duration limit) {
    due = node_.now() + limit;
    node_.wait(2 * tick_time);
    return phase == stalled_phase;
  };
  const bool is_idle = stays(stall::idle, idle_time);
  routes_.write(socket, "\r\n");
  if (is_idle) return due;
  const std::string last = stalled_phase == stall::lingering ? "Connection: close\r\n" : "";
  routes_.write(socket, http_text(line, last + "Content-Length: 2\r\n"));
  const bool is_reading = stays(stall::reading, request_time);
  routes_.write(socket, "a");
  if (is_reading) return due;
  routes_.write(socket, stalled_phase == stall::pipelined ? "bGET" : "b");
  held = routes_.take();
  if (stalled_phase == stall::extended) {
    held->respond.expire_at(held->request.received + 3 * handler_time);
    return node_.now() + 3 * handler_time;
  }
  if (stays(stall::handling, handler_time)) return due;
  socket->reads = false;
  held->respond({});
  if (stays(stall::writing, request_time)) return due;
  socket->reads = true;
  routes_.write(socket, "");
  stays(stalled_phase, stalled_phase == stall::reused      ? idle_time
                       : stalled_phase == stall::pipelined ? request_time
                                                           : duration(1s));
  if (stalled_phase == stall::lingering) routes_.write(socket, http_text(line));
  return due;
}

/// Each limit counts from the beginning of its own phase, and ends at the first tick that is not earlier.
void route_drill::check_time_limits() {
  routes_.configure([](http_section& limits) {
    limits.request_time = request_time;
    limits.idle_time = idle_time;
  });
  auto route = routes_.new_route();
  route.max_time = handler_time;
  const auto line = routes_.add(route);
  const std::vector<std::tuple<stall, std::string, std::string>> cases{
      {stall::idle, "open", "closed"},
      {stall::reading, "open", "408 ended"},
      {stall::handling, "open", "504 ended"},
      {stall::extended, "open", "504 ended"},
      {stall::writing, "200 open", "200 closed"},
      {stall::reused, "200 open", "200 closed"},
      {stall::pipelined, "200 open", "200 408 ended"},
      {stall::lingering, "200 ended", "200 closed"}};
  for (const auto& [stalled_phase, before, after] : cases) {
    for (const duration offset : {0ns, 1ns}) {
      node_.wait(tick_time);  // The ticks end without connections, and begin with the next one.
      routes_.open("");
      node_.wait(offset);
      const auto socket = routes_.open("");
      std::optional<held_request> held;
      const auto due = advance_to(stalled_phase, socket, line, held) - offset +
                       (offset > 0ns ? tick_time : duration{0});
      const auto phase = "phase " + std::to_string(static_cast<int>(stalled_phase));
      node_.wait(due - node_.now() - 1ns);
      expect_outcome(socket, before, phase + " just before its limit");
      node_.wait(1ns);
      if (held) {
        node_.expect(held->request.stop.stop_requested() == after.starts_with("504"),
                     "a handler is asked to stop exactly if its time is over");
        held->respond({});
      }
      expect_outcome(socket, after, phase + " at its limit");
      routes_.leave_all();
    }
  }
  routes_.configure();
}

/// A stop waits for work for the drain time, and then for all handlers for 2 s.
void route_drill::check_stop() {
  auto endless = routes_.new_route();
  endless.max_time = duration::max();
  const auto line = routes_.add(endless);
  const auto working = routes_.open(http_text(line) + http_text("GET /livez"));
  const auto work = routes_.take();
  const auto watching =
      routes_.open(http_text(routes_.add(routes_.new_route(http_executor::status))));
  const auto watch = routes_.take();
  const auto uploading = routes_.open(http_text(line, "Content-Length: 1\r\n"));
  const auto idle = routes_.open("");
  const bool finishes = node_.rng.chance(0.5);
  node_.node().restart();
  node_.wait(finishes ? 3 * tick_time : node_.settings.node.drain_time - 1ns);
  routes_.write(uploading, "x");
  expect_outcome(uploading, "503 ended", "work that is complete after a stop has begun");
  node_.expect_equal(routes_.take_overloads(), 0, "the number of overloads by a stop");
  expect_outcome(routes_.open(http_text("GET /livez")), "200 ended", "a probe during a stop");
  expect_outcome(routes_.open(http_text("GET /readyz")), "503 ended", "readiness during a stop");
  expect_outcome(routes_.open(http_text("GET /nowhere")), "404 ended", "an error during a stop");
  node_.expect(!work.request.stop.stop_requested(), "accepted work goes on while the node drains");
  expect_outcome(idle, "open", "an idle connection while the node drains");
  finishes ? work.respond({}) : node_.wait(1ns);
  expect_outcome(idle, "closed", "an idle connection when the node has drained");
  node_.wait(2s - 1ns);
  expect_outcome(watching, "open", "a handler that may still respond during a stop");
  node_.wait(1ns);
  expect_outcome(watching, "503 ended", "a handler that a stop has given up");
  expect_outcome(working, finishes ? "200 closed" : "503 ended", "work during a stop");
  node_.expect(watch.request.stop.stop_requested(), "a stop asks handlers to stop");
  node_.wait_until([&] { return !node_.node().exists(); }, 1500ms, "a stop ends");
  node_.expect(!log_.take("node_stopping").empty() && log_.take("node_stopped") == ";" &&
                   log_.take("actors_left_behind").empty() && log_.take("node_dead").empty(),
               "the log shows an orderly stop");
  watch.respond({});  // A responder may outlive its node.
  node_.wait_until([&] { return node_.node().is_up(); }, 5s, "a node starts again");
  node_.expect(!log_.take("http_listening").empty() && !log_.take("node_ready").empty() &&
                   log_.take("http_unencrypted").empty(),
               "the log shows a start on loopback");
}

}  // namespace troupe::chaos
