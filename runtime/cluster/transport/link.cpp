#include "runtime/cluster/transport/link.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_bytes_at_actor = 128U << 10U;
constexpr std::size_t bytes_of_any_frame = 64;
constexpr std::size_t max_work_in_job = 16;  // Other threads of the pool may take the rest.

void add_spare_message(wire::Frame& frame, std::string_view bytes) {
  if (link_stream::has_field(bytes, wire::Frame::kCallFieldNumber))
    frame.unsafe_arena_set_allocated_call(recycler<wire::Call>::take());
  if (link_stream::has_field(bytes, wire::Frame::kReplyFieldNumber))
    frame.unsafe_arena_set_allocated_reply(recycler<wire::Reply>::take());
}

}  // namespace

const std::shared_ptr<const local_service>& link_work::offered_service(const std::string& name) {
  if (last_service_ && last_service_->offer.service() == name) return last_service_;
  const auto desired = hub_.desired();
  const auto offered = routes().own_offers.find(name);
  const auto found = desired->services.find(name);
  const bool is_offered = offered != routes().own_offers.end() &&
                          found != desired->services.end() &&
                          offered->second == found->second->offer.kind();
  return last_service_ = is_offered ? found->second : nullptr;
}

void link_work::add(std::function<void()> step) {
  steps_.push_back(std::move(step));
  if (steps_.size() + replies_.size() == max_work_in_job) run();
}

void link_work::add(std::shared_ptr<pending_call> call, recycled<wire::Reply> reply) {
  if (replies_.empty()) replies_.reserve(max_work_in_job);
  replies_.emplace_back(std::move(call), std::move(reply));
  if (steps_.size() + replies_.size() == max_work_in_job) run();
}

void link_work::run() {
  if (steps_.empty() && replies_.empty()) return;
  detail::run_off_links([kept = std::make_shared<std::pair<step_list, reply_list>>(
                             std::exchange(steps_, {}), std::exchange(replies_, {}))] {
    for (std::function<void()>& step : std::exchange(kept->first, {})) std::exchange(step, {})();
    for (auto& [call, reply] : std::exchange(kept->second, {}))
      std::exchange(call, {})->complete(std::move(*reply));
  });
}

link::link(connection_id id, bool is_outgoing, std::shared_ptr<link_home> home)
    : id_(id),
      home_(std::move(home)),
      stream_(is_outgoing, home_->hub->settings().message_limit_bytes) {}

void link::flush_soon(bool is_alone, std::size_t bytes) {
  if (is_alone && bytes <= frame_stream::piece_bytes) return flush();
  if (!is_flush_due_.exchange(true)) request_flush();
}

std::string link::take_output(std::string spare) {
  is_flush_due_ = false;
  served_sends_.write_outcomes();
  const std::lock_guard hold(lock_);
  write_sends();
  publish_send_limit();
  return stream_.take_output(std::move(spare));
}

void link::add_send(const std::shared_ptr<const send_kind>& kind, const streamed_send& send,
                    position place) {
  const std::lock_guard hold(lock_);
  if (is_closed_) return;
  if (!sends_.has_room(send)) write_sends();
  if (sends_.empty()) {
    sends_.frame().set_first(place.number);
    sends_.frame().set_read_outcomes(place.read_outcomes);
  }
  sends_.add(kind, send);
  if (sends_.is_full()) write_sends();
}

// `takes_send` has kept it within the limit, so it cannot fail.
void link::write_gathered_sends() {
  const time_point now = home_->hub->now();
  wire::Sends& frame = sends_.frame();
  frame.set_stream(own_stream_.id);
  frame.set_monotonic_ns(now.time_since_epoch().count());
  std::ignore = stream_.send(frame, now);
  home_->sent_calls.fetch_add(1, std::memory_order_relaxed);
  home_->further_sent.fetch_add(static_cast<std::uint64_t>(count_of(frame) - 1),
                                std::memory_order_relaxed);
  sends_.clear();
  publish_send_limit();
}

void link::publish_send_limit() {
  const bool has_room = is_established_ && !is_closed_ && !stream_.is_full() &&
                        stream_.max_bytes() > 2 * max_bytes_of_stream_frame;
  send_limit_.store(has_room ? stream_.max_bytes() - max_envelope_bytes : 0,
                    std::memory_order_relaxed);
}

void link::establish(const wire::Hello& hello, std::uint64_t seed) {
  own_stream_ = {seed, hello.member().name(), hello.member().node_id()};
  calls_.set_seed(seed);
  const std::lock_guard hold(lock_);
  stream_.establish(hello);
  is_established_ = true;
  publish_send_limit();
}

bool link::receive(std::string_view bytes) {
  link_work work(*home_->hub, home_->hub->now());
  {
    const std::lock_guard hold(lock_);
    if (is_closed_ || has_ended_) return false;
    stream_.receive(bytes, work.now);
  }
  while (read_frame(work)) {
  }
  work.run();
  const std::lock_guard hold(lock_);
  // The actor sends what has waited for room.
  const bool has_new_room = is_full_ && !stream_.is_full() && is_full_.exchange(false);
  return (has_new_room || !input_.frames.empty() || input_.end) &&
         !std::exchange(is_actor_told_, true);
}

bool link::read_frame(link_work& work) {
  wire::Frame frame;
  std::unique_lock hold(lock_);
  if (is_closed_) return false;
  result<std::optional<link_stream::frame_bytes>> next = stream_.next();
  if (next && !*next) return false;
  error problem = next ? error() : next.error();
  link_stream::frame_bytes bytes =
      next ? (*std::move(next)).value_or({}) : link_stream::frame_bytes();
  const std::size_t size = bytes.size();
  if (size <= max_recycled_bytes) add_spare_message(frame, bytes.head);
  if (size > max_recycled_bytes) hold.unlock();  // Senders need not wait for it.
  if (!problem) problem = link_stream::parse(std::move(bytes), frame);
  if (!hold) hold.lock();
  if (problem) {
    has_ended_ = true;
    input_.end = {objection_to(problem).kind, problem.text};
    return false;
  }
  stream_.accept(frame);
  work.frame_bytes = size;
  if (bytes_at_actor_ == 0) {
    hold.unlock();
    if (dispatch(frame, work)) return true;
    hold.lock();
  }
  input_.frames.push_back(std::move(frame));
  input_.bytes += size + bytes_of_any_frame;
  bytes_at_actor_ += size + bytes_of_any_frame;
  return true;
}

bool link::receive(ending end) {
  const std::lock_guard hold(lock_);
  if (is_closed_ || std::exchange(has_ended_, true)) return false;
  input_.end = std::move(end);
  return !std::exchange(is_actor_told_, true);
}

bool link::dispatch(wire::Frame& frame, link_work& work) {
  if (!is_established_) return false;
  switch (frame.content_case()) {
    case wire::Frame::kCall: return server_.serve(frame, work);
    case wire::Frame::kReply: return calls_.receive(frame, work);
    case wire::Frame::kSends: return served_sends_.serve(*frame.mutable_sends(), work);
    case wire::Frame::kOutcomes:
      return home_->hub->order()->receive(own_stream_.id, frame.outcomes());
    case wire::Frame::kCancel: return server_.cancel(frame.cancel().id());
    default: return false;
  }
}

bool link::wants_input() const {
  const std::lock_guard hold(lock_);
  return !has_ended_ && bytes_at_actor_ < max_bytes_at_actor;
}

link::actor_input link::take_input() {
  const std::lock_guard hold(lock_);
  return std::exchange(input_, {});
}

bool link::end_input(const actor_input& handled) {
  std::unique_lock hold(lock_);
  const bool was_behind = bytes_at_actor_ >= max_bytes_at_actor;
  bytes_at_actor_ -= handled.bytes;
  const bool has_more = is_actor_told_ = !input_.frames.empty() || input_.end;
  hold.unlock();
  if (was_behind) resume_input();
  return has_more;
}

void link::close() {
  served_sends_.close();
  const std::lock_guard hold(lock_);
  is_closed_ = true;
  publish_send_limit();
}

link_traffic link::traffic() const {
  const std::lock_guard hold(lock_);
  return stream_.traffic();
}

}  // namespace troupe::cluster
