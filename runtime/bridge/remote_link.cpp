#include "runtime/bridge/remote_link.hpp"

#include <troupe/support/text.hpp>

#include <system_error>

#include "runtime/bridge/outgoing_calls.hpp"

namespace troupe::bridge {
namespace {

constexpr duration max_eager_pause = std::chrono::seconds(1);
// A plain node keeps the port of an actor that has ended, and reports that end only after the handshake.
constexpr duration trial_time = std::chrono::seconds(1);

error ended_actor() { return {errc::unavailable, "the actor that is published there has ended"}; }

}  // namespace

remote_link::remote_link(basp_system& basp, const bridge_address& address, rules its_rules)
    : remote_link(basp, std::bind_front(&remote_link::connect, this, address),
                  std::move(its_rules)) {}

void remote_link::search() {
  if (actor_ || is_closed_ || std::exchange(is_searching_, true)) return;
  search_([this](const result<caf::actor>& found) {
    if (!found || !rules_.is_eager || !has_found_ended_actor_) return change(found);
    basp_.post_after(trial_time, [this, weak = found->address()] {
      const auto actor = caf::actor_cast<caf::actor>(weak);
      const bool lives = actor && !actor->getf(caf::abstract_actor::is_terminated_flag);
      change(lives ? result<caf::actor>(actor) : ended_actor());
    });
  });
}

void remote_link::use(user function, time_point deadline) {
  if (actor_) return function(actor_);
  const time_point now = basp_.system().clock().now();
  if (error reason = problem(); reason && (rules_.is_eager || now < next_search_)) {
    reason.retry_after = std::max(next_search_ - now, duration{0});
    return function(std::move(reason));
  }
  while (!waiting_.empty() && waiting_.front().first < now) waiting_.pop_front();
  waiting_.emplace_back(deadline, std::move(function));
  search();
}

void remote_link::close() {
  connector_.request_stop();
  actor_ = nullptr;
  is_closed_ = true;
  const result<caf::actor> stopping = error{errc::stopping, "the bridge is stopping"};
  for (const auto& [deadline, function] : std::exchange(waiting_, {})) function(stopping);
}

void remote_link::join() {
  if (connector_.joinable()) connector_.join();
}

void remote_link::connect(const bridge_address& address, const user& done) {
  const auto failure = [](std::string_view reason) {
    return error{errc::unavailable, concat({"cannot connect: ", reason})};
  };
  try {
    connector_ = std::jthread([this, address, failure, done](const std::stop_token& stop) {
      result<caf::actor> found = basp_.connect(address, stop);
      if (!found) found = failure(found.error().text);
      basp_.post([done, found] { done(found); });
    });
  } catch (const std::system_error& problem) {
    done(failure(problem.what()));
  }
}

void remote_link::change(const result<caf::actor>& found) {
  if (is_closed_) return;
  const bool was_searching = std::exchange(is_searching_, false);
  result<caf::actor> outcome = found;
  if (found) {
    actor_ = *found;
    pause_ = rules_.pause;
    actor_->attach_functor([this, basp = basp_.shared_from_this(),
                            node = actor_.node()](const caf::error& end) {
      basp->post([this, node, end] {
        has_found_ended_actor_ = end != caf::exit_reason::remote_link_unreachable;
        change(end == caf::exit_reason::unknown ? ended_actor() : end_of_actor(basp_, node, end));
      });
    });
  } else {
    actor_ = nullptr;
    if (was_searching || rules_.is_eager) next_search_ = basp_.system().clock().now() + pause_;
    outcome = error{found.error().code, found.error().text, pause_};
    if (rules_.is_eager) {
      basp_.post_after(pause_, [this] { search(); });
      pause_ = std::min(2 * pause_, max_eager_pause);
    }
  }
  problem_.set(found ? error() : outcome.error());
  if (rules_.on_change) rules_.on_change(outcome);
  for (const auto& [deadline, function] : std::exchange(waiting_, {})) function(outcome);
}

}  // namespace troupe::bridge
