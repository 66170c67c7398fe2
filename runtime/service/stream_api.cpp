// The functions of the public interface (runtime/include/troupe/stream.hpp).

#include <troupe/stream.hpp>

#include "runtime/node/scheduler.hpp"
#include "runtime/service/worker/chunk_sink.hpp"
#include "runtime/service/worker/service_worker_actor.hpp"

namespace troupe::detail {

void send_streamed(service_client& client, outgoing_request request, const std::type_info& type,
                   chunk_reader reader, std::move_only_function<void(any_result)> done) {
  send_with_sink(client, std::move(request),
                 std::make_shared<chunk_sink>(type, std::move(reader), std::move(done)));
}

std::shared_ptr<chunk_sink> discarding_sink(const std::shared_ptr<chunk_sink>& original) {
  if (!original || original->attempt() == 0) return nullptr;
  const auto discard = [](const any_value& /*chunk*/, const chunk_taken& taken) {
    taken();
    return error{};
  };
  return std::make_shared<chunk_sink>(original->type(), discard, nullptr);
}

void sample_chunks(chunk_sink& sink, std::uint64_t seed) { sink.start_sampling(seed, {}); }

void sample_chunks(chunk_sink& sink, std::uint64_t seed, chunk_budget budget) {
  sink.start_sampling(seed, budget);
}

kept_chunks chunks_kept_by(const chunk_sink* sink) {
  return sink == nullptr ? kept_chunks{} : sink->sample();
}

chunk_sample sampled_chunk(const chunk_sink* sink) {
  const kept_chunks kept = chunks_kept_by(sink);
  return {kept.chunk, kept.count};
}

chunk_writer::chunk_writer(call_context context, const std::type_info& type)
    : context_(std::move(context)),
      type_(&type),
      attempt_(context_.attributes().stream ? context_.attributes().stream->attempt() : 0) {}

bool chunk_writer::has_reader() const { return attempt_ != 0; }

error chunk_writer::check() const {
  if (!has_reader()) {
    return {errc::bad_input,
            "the service streams its response, and this call reads no stream: use call_streamed, "
            "on a node that runs the service"};
  }
  if (context_.attributes().stream->type() != *type_)
    return {errc::bad_input, "a chunk must have the type of the service's response"};
  if (context_.now() >= context_.deadline())
    return {errc::deadline_exceeded, "the deadline has ended the stream"};
  if (context_.cancelled()) return {errc::cancelled, "the call was cancelled"};
  if (context_.stop().stop_requested())
    return {errc::unavailable, "the worker ended within its stream"};
  return {};
}

error chunk_writer::give_up() const {
  if (error problem = check()) return problem;
  context_.attributes().stream->abort(chunk_sink::stall_error());
  return chunk_sink::stall_error();
}

error chunk_writer::write(const any_value& chunk) const {
  if (error problem = check()) return problem;
  if (on_shared_thread()) {
    return {errc::bad_input,
            "write would block a thread that the actors of the node share: use co_await send, or "
            "set blocking = true"};
  }
  const call_attributes& attributes = context_.attributes();
  const auto is_taken = std::make_shared<awaited_value<bool>>();
  if (error problem = attributes.stream->write(
          attempt_, chunk, [is_taken] { is_taken->set(true); }, context_.log()))
    return problem;
  const auto interrupt_wait = [&is_taken] { is_taken->set(false); };
  const std::stop_callback on_cancel(attributes.cancel, interrupt_wait);
  const std::stop_callback on_stop(context_.stop(), interrupt_wait);
  time_point end = chunk_sink::end_of_wait(context_.now(), context_.deadline());
  const task_scope* const in_node = scope_of(context_);
  if (in_node != nullptr && !is_taken->ready()) {
    if (error problem = in_node->host().check_blocking())
      return attributes.stream->may_run_ahead() ? error{} : problem;
    end = in_node->host().prepare_wait([&] { return is_taken->ready(); }, end);
  }
  return is_taken->wait_until(end).value_or(false) ? error{} : give_up();
}

task<success> chunk_writer::hand_over(any_value chunk,
                                      std::shared_ptr<std::atomic<bool>> is_taken) const {
  error problem;
  awaited_reply awaited(
      [&, content = std::move(chunk)](const std::shared_ptr<late_response>& target) {
        const chunk_taken taken = [target, is_taken] {
          *is_taken = true;
          target->deliver(any_value());
        };
        problem = context_.attributes().stream->write(attempt_, content, taken, context_.log());
        if (problem) target->deliver(any_value());
      });
  const any_result response = co_await std::move(awaited);
  if (!problem && !response) problem = give_up();  // The reader has dropped `taken`.
  if (problem) co_return problem;
  co_return success{};
}

task<success> chunk_writer::send(any_value chunk) const {
  if (error problem = check()) co_return problem;
  const time_point now = context_.now();
  const time_point end = chunk_sink::end_of_wait(now, context_.deadline());
  const auto is_taken = std::make_shared<std::atomic<bool>>(false);
  task<success> waiting = hand_over(std::move(chunk), is_taken).within(end - now);
  result<success> outcome = co_await std::move(waiting);
  if (outcome || context_.now() < end) co_return outcome;
  // If the reader has taken the chunk, it is the worker that was late.
  if (error problem = *is_taken ? check() : give_up()) co_return problem;
  co_return success{};
}

}  // namespace troupe::detail
