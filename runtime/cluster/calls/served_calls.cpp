#include "runtime/cluster/calls/served_calls.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

error unsent_after_execution(error problem) {
  // The former means that nothing was done.
  if (problem.code == errc::overloaded) problem.code = errc::unavailable;
  problem.text.insert(0, "the request was executed, but ");
  return on_the_way(std::move(problem));
}

}  // namespace

void served_calls::serve(const std::string& caller, wire::Call&& call) {
  call_key key(caller, call.id());
  const time_point deadline = deadline_of(call, context_.now);
  if (call.remaining_ns() <= 0) {  // The link has subtracted the time for which it has waited.
    return send_reply(
        key, deadline,
        rejected({errc::deadline_exceeded, "the deadline passed while the call was on its way"}));
  }
  if (waiting_bytes_ > max_waiting_bytes() / 2 && waiting_.contains(caller) && !call.one_way() &&
      call.priority() != wire::Call::URGENT)
    return send_reply(key, deadline, misrouted("too many responses wait for the link"));
  if (call.reads_stream()) return serve_stream(key, deadline, std::move(call));
  const auto source =
      call.cancellable() ? cancellable_.emplace(key, std::stop_source()) : cancellable_.end();
  const std::stop_token token = call.cancellable() ? source->second.get_token() : std::stop_token();
  incoming_.serve(std::move(call), token,
                  [this, source, deadline, key = std::move(key)](wire::Reply&& reply) {
                    if (source != cancellable_.end()) cancellable_.erase(source);
                    send_reply(key, deadline, std::move(reply));
                  });
}

void served_calls::serve_stream(const call_key& key, time_point deadline, wire::Call&& call) {
  if (streams_.contains(key))
    return send_reply(key, deadline, rejected({errc::bad_input, "a stream with this id is open"}));
  const auto send_chunk = [this, key](wire::Chunk chunk) {
    wire::Frame frame;
    (*frame.mutable_chunk() = std::move(chunk)).set_id(key.second);
    const error problem = send_(key.first, frame);
    return problem ? unsent_after_execution(problem) : error{};
  };
  const auto respond = [this, key, deadline](wire::Reply&& reply) {
    streams_.erase(key);
    send_reply(key, deadline, std::move(reply));
  };
  const auto window = streams_[key] =
      std::make_shared<chunk_window>(chunk_window::dependencies{send_chunk, respond, deadline});
  incoming_.serve(std::move(call), window->cancellation(),
                  std::bind_front(&chunk_window::finish, window),
                  std::bind_front(&chunk_window::write, window));
}

void served_calls::send_reply(const call_key& key, time_point deadline, wire::Reply&& reply) {
  wire::Frame frame;
  (*frame.mutable_reply() = std::move(reply)).set_id(key.second);
  const error problem = send_(key.first, frame);
  if (!problem) return;
  if (problem.code != errc::overloaded || waiting_bytes_ >= max_waiting_bytes())
    return send_failure(key.first, key.second, problem);
  waiting_bytes_ += frame.ByteSizeLong();
  waiting_[key.first].push_back({std::move(frame), deadline});
}

// If this fails as well, there is no link, and the caller knows that.
void served_calls::send_failure(const std::string& caller, std::uint64_t id, const error& problem) {
  wire::Frame frame;
  (*frame.mutable_reply() = failure(unsent_after_execution(problem))).set_id(id);
  static_cast<void>(send_(caller, frame));
}

void served_calls::send_waiting_replies() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    auto& [caller, replies] = *next;
    for (; !replies.empty(); replies.pop_back()) {
      const wire::Frame& frame = replies.back().frame;
      const error problem = replies.back().deadline > context_.now ? send_(caller, frame) : error{};
      if (problem.code == errc::overloaded) break;
      if (problem) send_failure(caller, frame.reply().id(), problem);
      waiting_bytes_ -= frame.ByteSizeLong();
    }
    next = replies.empty() ? waiting_.erase(next) : std::next(next);
  }
}

// The copies here and below outlive the end of the call.
void served_calls::cancel(const std::string& caller, std::uint64_t id) {
  if (const auto found = cancellable_.find({caller, id}); found != cancellable_.end())
    std::stop_source(found->second).request_stop();
  if (const auto stream = streams_.extract({caller, id})) stream.mapped()->abandon();
}

void served_calls::confirm_chunk(const std::string& caller, std::uint64_t id) {
  if (const auto found = streams_.find({caller, id}); found != streams_.end())
    std::shared_ptr(found->second)->confirm();
}

void served_calls::link_down(const std::string& caller) {
  for (auto next = streams_.lower_bound({caller, 0});
       next != streams_.end() && next->first.first == caller;)
    streams_.extract(next++).mapped()->abandon();
}

// The caller of a reply that is late has ended its call.
void served_calls::tick() {
  for (auto& [caller, replies] : waiting_) {
    replies.remove_if([this](const waiting_reply& reply) {
      const bool is_late = reply.deadline <= context_.now;
      if (is_late) waiting_bytes_ -= reply.frame.ByteSizeLong();
      return is_late;
    });
  }
  std::erase_if(waiting_, [](const auto& named) { return named.second.empty(); });
  std::erase_if(streams_,
                [this](const auto& stream) { return stream.second->has_expired(context_.now); });
}

}  // namespace troupe::cluster
