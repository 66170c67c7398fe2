#include "runtime/cluster/served_calls.hpp"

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
  if (call.remaining_ns() <= 0) {  // The link has subtracted the time for which it has waited.
    return send_reply(key, rejected({errc::deadline_exceeded,
                                     "the deadline passed while the call was on its way"}));
  }
  if (call.reads_stream()) return serve_stream(key, std::move(call));
  const auto source =
      call.cancellable() ? cancellable_.emplace(key, std::stop_source()) : cancellable_.end();
  const std::stop_token token = call.cancellable() ? source->second.get_token() : std::stop_token();
  incoming_.serve(std::move(call), token,
                  [this, source, key = std::move(key)](wire::Reply&& reply) {
                    if (source != cancellable_.end()) cancellable_.erase(source);
                    send_reply(key, std::move(reply));
                  });
}

void served_calls::serve_stream(const call_key& key, wire::Call&& call) {
  if (streams_.contains(key))
    return send_reply(key, rejected({errc::bad_input, "a stream with this id is open"}));
  const auto send_chunk = [this, key](std::string payload) {
    wire::Frame frame;
    frame.mutable_chunk()->set_id(key.second);
    frame.mutable_chunk()->set_payload(std::move(payload));
    const error problem = send_(key.first, frame);
    return problem ? unsent_after_execution(problem) : error{};
  };
  const auto respond = [this, key](wire::Reply&& reply) {
    streams_.erase(key);
    send_reply(key, std::move(reply));
  };
  const duration time = std::min<duration>(duration(call.remaining_ns()), std::chrono::years(1));
  const auto window = streams_[key] = std::make_shared<chunk_window>(
      chunk_window::dependencies{send_chunk, respond, context_.now + time});
  incoming_.serve(std::move(call), window->cancellation(),
                  std::bind_front(&chunk_window::finish, window),
                  std::bind_front(&chunk_window::write, window));
}

void served_calls::send_reply(const call_key& key, wire::Reply&& reply) {
  wire::Frame frame;
  (*frame.mutable_reply() = std::move(reply)).set_id(key.second);
  const error problem = send_(key.first, frame);
  if (!problem) return;
  (*frame.mutable_reply() = failure(unsent_after_execution(problem))).set_id(key.second);
  // If this fails as well, there is no link, and the caller knows that.
  static_cast<void>(send_(key.first, frame));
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

void served_calls::tick() {
  std::erase_if(streams_,
                [this](const auto& stream) { return stream.second->has_expired(context_.now); });
}

}  // namespace troupe::cluster
