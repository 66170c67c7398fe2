#include "runtime/cluster/calls/served_stream.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <ranges>
#include <tuple>
#include <utility>

#include "runtime/cluster/calls/send_delivery.hpp"
#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {
namespace {

constexpr duration max_time_without_news = std::chrono::seconds(5);
constexpr std::size_t max_streams = 65'536;

std::size_t bytes_in(const wire::Sends& frame) {
  return frame.columns().payloads().size() + frame.keys().size();
}

}  // namespace

served_stream::arrival served_stream::begin_arrival(const wire::Sends& frame) {
  const std::scoped_lock hold(lock_);
  if (is_closed_) return arrival::late;
  if (!ledger_.begin_arrival(frame)) return arrival::invalid;
  arriving_bytes_ += bytes_in(frame);
  return arrival::begun;
}

void served_stream::end_arrival(const wire::Sends& frame) {
  arriving_bytes_ -= bytes_in(frame);
  const std::scoped_lock hold(lock_);
  ledger_.end_arrival(frame.read_outcomes());
  has_returned_ = ledger_.has_returned();
}

bool served_stream::follows_returned(std::uint64_t receiver, std::uint64_t read_outcomes) const {
  if (!has_returned_) return false;
  const std::scoped_lock hold(lock_);
  return ledger_.follows_returned(receiver, read_outcomes);
}

void served_stream::give_back(std::uint64_t number, std::uint64_t receiver) {
  const std::scoped_lock hold(lock_);
  ledger_.give_back(number, receiver);
  has_returned_ = has_unwritten_ = true;
}

void served_stream::flush_soon() {
  if (const std::shared_ptr<link> way = way_.lock()) way->flush_soon(false, 0);
}

template <class Change>
void served_stream::add_outcome(const Change& change) {
  std::unique_lock hold(lock_);
  change();
  const bool is_last = ledger_.open() == 0;
  const bool is_first = !has_unwritten_.exchange(true);
  hold.unlock();
  if (!is_first && !is_last) return;
  if (const std::shared_ptr<link> way = way_.lock()) way->flush_soon(is_last, 0);
}

void served_stream::succeed(std::uint64_t first, std::size_t count) {
  add_outcome([&] {
    ledger_.succeed(first, count);
    served_ += count;
  });
}

void served_stream::fail(std::uint64_t number, const error& problem) {
  add_outcome([&] {
    ledger_.fail(number, problem);
    ++served_;
  });
}

// An outcome does not overtake the messages of its handler.
void served_stream::write_outcomes(link& way) {
  if (!has_unwritten_) return;
  link_home& home = way.home();
  const std::scoped_lock hold(lock_);
  has_unwritten_ = false;
  if (const std::uint64_t served = std::exchange(served_, 0); served > 0) {
    ++home.served_calls;
    home.further_served += served - 1;
  }
  sealed_ = ledger_.seal();
  if (!home.hub->has_posts()) return write_up_to(sealed_, way);
  home.post([self = shared_from_this(), index = sealed_](link_set& /*links*/) {
    const std::shared_ptr<link> alive = self->way_.lock();
    if (!alive) return;
    std::unique_lock writing(self->lock_);
    self->write_up_to(index, *alive);
    writing.unlock();
    alive->flush_soon(true, 0);
  });
}

// If the link has ended, the sender asks for them.
void served_stream::write_up_to(std::uint64_t index, link& way) {
  while (written_ < index && !is_closed_) {
    if (const wire::SendOutcomes* const next = ledger_.find(++written_))
      std::ignore = way.send(*next, {});
    has_news_ = true;
  }
}

void served_stream::close() {
  const std::scoped_lock hold(lock_);
  is_closed_ = has_news_ = true;
}

wire::StreamReport served_stream::report(std::uint64_t read_outcomes) {
  const std::scoped_lock hold(lock_);
  is_closed_ = has_news_ = true;
  return ledger_.report(read_outcomes);
}

bool served_stream::review(time_point now) {
  std::unique_lock hold(lock_);
  const bool is_idle = ledger_.open() == 0;
  if (std::exchange(has_news_, false) || is_idle != is_closed_) last_news_ = now;
  if (is_closed_) return now - last_news_ <= send_delivery::stream_retention;
  if (now - last_news_ < max_time_without_news) return true;
  last_news_ = now;
  hold.unlock();
  if (const std::shared_ptr<link> way = way_.lock(); way && !way->send(wire::SendOutcomes(), now))
    way->flush_soon(true, 0);
  return true;
}

bool served_stream::is_busy() const {
  const std::scoped_lock hold(lock_);
  return ledger_.open() > 0 || (!is_closed_ && (has_unwritten_ || written_ < sealed_));
}

std::shared_ptr<served_stream> served_streams::open(std::uint64_t id,
                                                    const std::shared_ptr<link>& way) {
  const std::scoped_lock hold(lock_);
  if (by_id_.size() >= max_streams || by_id_.contains(id)) return nullptr;
  return by_id_[id] = std::make_shared<served_stream>(way);
}

// A stream that is unknown may still arrive, and must find that it is closed.
wire::Reply served_streams::settle(const wire::StreamQuestion& question) {
  std::ignore = open(question.stream(), nullptr);
  std::unique_lock hold(lock_);
  const auto found = by_id_.find(question.stream());
  if (found == by_id_.end()) return rejected(call_slots::full_error());
  const std::shared_ptr<served_stream> stream = found->second;
  hold.unlock();
  wire::Reply reply;
  *reply.mutable_stream() = stream->report(question.read_outcomes());
  return reply;
}

bool served_streams::contains(std::uint64_t id) const {
  const std::scoped_lock hold(lock_);
  return by_id_.contains(id);
}

served_streams::stream_map served_streams::all() const {
  const std::scoped_lock hold(lock_);
  return by_id_;
}

void served_streams::review(time_point now) {
  for (const auto& [id, stream] : all()) {
    if (stream->review(now)) continue;
    const std::scoped_lock hold(lock_);
    by_id_.erase(id);
  }
}

bool served_streams::is_busy() const {
  return std::ranges::any_of(all() | std::views::values, &served_stream::is_busy);
}

}  // namespace troupe::cluster
