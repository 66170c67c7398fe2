#include "runtime/cluster/transport/link.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_bytes_at_actor = 128U << 10U;
constexpr std::size_t bytes_of_any_frame = 64;
constexpr std::size_t max_work_in_job = 16;  // Other threads of the pool may take the rest.

void cut_error_texts(wire::Reply& reply, std::size_t max_bytes) {
  wire::Reply& failed =
      reply.batch().has_failure() ? *reply.mutable_batch()->mutable_failure() : reply;
  if (failed.error_text().size() > max_bytes) failed.mutable_error_text()->resize(max_bytes);
}

void add_spare_message(wire::Frame& frame, std::string_view bytes) {
  if (bytes.size() > max_recycled_bytes) return;
  if (link_stream::has_field(bytes, wire::Frame::kCallFieldNumber))
    frame.unsafe_arena_set_allocated_call(recycler<wire::Call>::take());
  if (link_stream::has_field(bytes, wire::Frame::kReplyFieldNumber))
    frame.unsafe_arena_set_allocated_reply(recycler<wire::Reply>::take());
}

}  // namespace

const std::shared_ptr<const local_service>& link_work::offered_service(const std::string& name) {
  if (last_service_ && last_service_->offer.service() == name) return last_service_;
  const auto desired = hub_.desired.get();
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
      stream_(is_outgoing, home_->hub->settings.message_limit_bytes) {}

void link::flush_soon(bool is_alone, std::size_t bytes) {
  if (is_alone && bytes <= frame_stream::piece_bytes) return flush();
  if (!is_flush_due_.exchange(true)) request_flush();
}

std::string link::take_output(std::string spare) {
  is_flush_due_ = false;
  const std::lock_guard hold(lock_);
  write_gathered();
  return stream_.take_output(std::move(spare));
}

bool link::takes_batches() const {
  const std::lock_guard hold(lock_);
  return !is_closed_ && !stream_.is_full();
}

error link::add_batch(const outgoing_batch& batch, time_point now) {
  const std::lock_guard hold(lock_);
  const std::size_t max_bytes = stream_.small_frame_bytes();
  bool has_room = bundle_.has_room(batch, max_bytes);
  if (!has_room) {
    write_gathered();
    has_room = bundle_.has_room(batch, max_bytes);
  }
  bundle_.add(batch, now);
  return has_room ? error() : write_bundle();
}

void link::add_outcome(std::uint64_t id, std::uint64_t tag, const wire::Reply* reply) {
  const std::lock_guard hold(lock_);
  if (is_closed_) return;
  const std::size_t max_bytes = stream_.small_frame_bytes();
  if (reply == nullptr) {
    outcomes_.add_succeeded(id);
    outcomes_.add_succeeded(tag);
    outcome_bytes_ += 2 * sizeof id;
  } else {
    wire::BundleOutcomes::Other& other = *outcomes_.add_others();
    other.set_id(id);
    other.set_tag(tag);
    cut_error_texts(*other.mutable_reply() = *reply, max_bytes / 2);
    outcome_bytes_ += other.ByteSizeLong() + sizeof id;
  }
  if (outcome_bytes_ >= max_bytes) write_gathered();
}

void link::confirm(std::uint64_t batch) {
  const std::lock_guard hold(lock_);
  bundle_.confirm(batch);
}

error link::write_bundle() {
  error problem =
      stream_.send(bundle_.finish(stream_.small_frame_bytes()), home_->hub->host->now());
  bundle_.clear();
  return problem;
}

// Both are far below the limit, so neither can fail.
void link::write_bundle_and_outcomes() {
  if (!bundle_.empty()) std::ignore = write_bundle();
  if (std::exchange(outcome_bytes_, 0) == 0) return;
  std::ignore = stream_.send(outcomes_, home_->hub->host->now());
  outcomes_.Clear();
}

void link::establish(const wire::Hello& hello, std::uint64_t seed) {
  peer_ = hello.member().name();
  calls_.set_seed(seed);
  const std::lock_guard hold(lock_);
  stream_.establish(hello);
  is_established_ = true;
}

bool link::receive(std::string_view bytes) {
  link_work work(*home_->hub, home_->hub->host->now());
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
  const result<std::optional<std::string_view>> next = stream_.next();
  if (next && !*next) return false;
  const std::string_view bytes = next ? next->value_or("") : "";
  add_spare_message(frame, bytes);
  if (bytes.size() > frame_stream::piece_bytes) hold.unlock();  // Senders need not wait for it.
  const error problem = next ? link_stream::parse(bytes, frame) : next.error();
  if (!hold) hold.lock();
  if (problem) {
    has_ended_ = true;
    input_.end = {objection_to(problem).kind, problem.text};
    return false;
  }
  stream_.accept(frame);
  work.frame_bytes = bytes.size();
  if (bytes_at_actor_ == 0) {
    hold.unlock();
    if (dispatch(frame, work)) return true;
    hold.lock();
  }
  input_.frames.push_back(std::move(frame));
  input_.bytes += bytes.size() + bytes_of_any_frame;
  bytes_at_actor_ += bytes.size() + bytes_of_any_frame;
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
    case wire::Frame::kBundle: return bundles_.serve(*frame.mutable_bundle(), work);
    case wire::Frame::kOutcomes:
      home_->sends.receive(*this, *frame.mutable_outcomes());
      return true;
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
  const std::lock_guard hold(lock_);
  is_closed_ = true;
}

link_traffic link::traffic() const {
  const std::lock_guard hold(lock_);
  return stream_.traffic();
}

}  // namespace troupe::cluster
