#include "chaos/live/child_node.hpp"

#include <troupe/support/text.hpp>

#include <csignal>
#include <utility>

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

// After an unexpected end, the operator starts the node again.
constexpr duration restart_delay = std::chrono::seconds(1);

}  // namespace

void child_node::start() {
  if (stopping_) return;
  ++start_number_;
  downtime_.reset();
  is_restarting_ = false;
  // The process reports from a thread of its own.
  auto& loop = environment_.run.clock();
  process_ = std::make_unique<node_process>(
      environment_.cleanup, environment_.troupe, arguments_, surroundings_,
      node_process::callbacks{
          [this, &loop, start_number = start_number_](const std::string& url) {
            loop.call_after(duration{0},
                            [this, start_number, url] { on_ready(start_number, url); });
          },
          [this, &loop, start_number = start_number_](const node_process::ending& end) {
            loop.call_after(duration{0}, [this, start_number, end] { on_end(start_number, end); });
          }});
}

void child_node::on_ready(std::uint64_t start_number, const std::string& url) {
  if (start_number_ != start_number || !process_) return;
  url_ = url;
  record({.kind = event_kind::node_up, .incarnation = start_number, .orderly = true});
}

void child_node::on_end(std::uint64_t start_number, const node_process::ending& end) {
  if (start_number_ != start_number || !process_) return;
  const bool orderly = (stopping_ || is_restarting_) && end.clean;
  record({.kind = event_kind::node_down,
          .text = end.reason,
          .incarnation = start_number,
          .orderly = orderly});
  if (!orderly && (!downtime_ || is_restarting_)) {
    environment_.run.history().unexpected_ends.push_back(
        concat({"n", std::to_string(number_), ": ", end.reason}));
  }
  resume();  // withdraws the watchdog's ticket, if there is one
  process_.reset();
  url_.clear();
  if (stopping_) return;
  environment_.run.clock().call_after(downtime_.value_or(restart_delay), [this] { start(); });
}

void child_node::stop() {
  stopping_ = true;
  if (process_) process_->signal(SIGTERM);
}

bool child_node::crash(duration downtime) {
  if (!process_ || url_.empty()) return false;
  expect_end(downtime);
  process_->signal(SIGKILL);
  return true;
}

bool child_node::stop_for(duration downtime) {
  if (!process_ || url_.empty() || downtime_) return false;
  downtime_ = downtime;
  is_restarting_ = true;
  return process_->signal(SIGTERM);
}

bool child_node::pause() {
  if (!process_ || pause_ticket_ != 0) return false;
  pause_ticket_ = environment_.cleanup.continue_on_exit(process_->process());
  return process_->signal(SIGSTOP);
}

void child_node::resume() {
  if (!process_ || pause_ticket_ == 0) return;
  process_->signal(SIGCONT);
  environment_.cleanup.forget(std::exchange(pause_ticket_, 0));
}

void child_node::record(event_record event) {
  event.time = environment_.run.clock().now();
  event.node = number_;
  environment_.run.recorder().add(std::move(event));
}

}  // namespace troupe::chaos
