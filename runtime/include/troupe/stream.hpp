#pragma once

// Responses that come in chunks, such as the words of a language model. docs/guides/streaming.md is the guide.
// A chunk has the type of the service's response. The call still ends with exactly one response.

#include <troupe/service.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <type_traits>
#include <typeinfo>
#include <utility>

namespace troupe {

/// Says that the reader is done with a chunk. To be called once, on any thread.
using chunk_taken = std::function<void()>;

namespace detail {

/// An error ends the call.
using chunk_reader =
    std::move_only_function<error(const any_value& chunk, const chunk_taken& taken)>;

void send_streamed(service_client& client, outgoing_request request, const std::type_info& type,
                   chunk_reader reader, std::move_only_function<void(any_result)> done);
/// For the copy of a call that a shadow gets. Null gives null.
[[nodiscard]] std::shared_ptr<chunk_sink> discarding_sink(
    const std::shared_ptr<chunk_sink>& original);

/// What a rollout knows of a stream.
struct chunk_sample {
  any_value chunk = {};  // Each has the same chance. Null if there was none.
  std::uint64_t count = 0;
};
/// To be called before the first chunk. Streams of one length and one `seed` keep the chunk at the same place.
void sample_chunks(chunk_sink& sink, std::uint64_t seed);
/// The sink may be null.
[[nodiscard]] chunk_sample sampled_chunk(const chunk_sink* sink);

/// A `response_stream` without its type.
class chunk_writer {
 public:
  chunk_writer(call_context context, const std::type_info& type);

  [[nodiscard]] bool has_reader() const;
  [[nodiscard]] error write(const any_value& chunk) const;
  [[nodiscard]] task<success> send(any_value chunk) const;

 private:
  [[nodiscard]] error check() const;
  [[nodiscard]] task<success> hand_over(any_value chunk,
                                        std::shared_ptr<std::atomic<bool>> is_taken) const;
  /// The reason why a chunk was not taken.
  [[nodiscard]] error give_up() const;

  call_context context_;
  const std::type_info* type_;
  std::uint32_t attempt_;
};

}  // namespace detail

/// Sends chunks to the caller of one request, before the handler responds. For one thread at a time.
///
/// After an error the handler should end, and return it. It is `cancelled` if the reader has left or stalls,
/// `deadline_exceeded`, or `bad_input` if there is no reader, or the service has another `Response`.
template <class Response>
class response_stream {
 public:
  explicit response_stream(const call_context& context) : writer_(context, typeid(Response)) {}

  /// If it is false, the caller takes only the response, which should then be the whole.
  [[nodiscard]] bool has_reader() const { return writer_.has_reader(); }

  /// For `blocking` and `isolated` workers, and for threads of the program: blocks until the reader wants more.
  /// Returns `bad_input` on the threads that the actors of a node share.
  [[nodiscard]] error write(Response chunk) const {
    return writer_.write(detail::to_any(std::move(chunk)));
  }

  /// The same for coroutines. This object must outlive the task.
  task<success> send(const Response& chunk) const { return writer_.send(detail::to_any(chunk)); }
  task<success> send(Response&& chunk) const {
    return writer_.send(detail::to_any(std::move(chunk)));
  }

 private:
  detail::chunk_writer writer_;
};

/// Calls a service, and reads its chunks. Does not block. `max_time` is for the whole stream.
///
/// `on_chunk` gets them in their order, one at a time, and at most 16 that it has not `taken`. Its exception ends the
/// call with `crashed`. `done` is called exactly once, after the last of them. Neither may block.
template <class Request, class Response>
void call_streamed(
    const service<Request, Response>& target, std::type_identity_t<Request> request,
    time_limit max_time,
    std::type_identity_t<std::move_only_function<void(const Response&, const chunk_taken&)>>
        on_chunk,
    std::type_identity_t<std::move_only_function<void(result<Response>)>> done) {
  detail::send_streamed(
      *target.client(),
      {.content = detail::to_any(std::move(request)),
       .deadline = detail::deadline_after(target.client()->now(), max_time),
       .attributes = target.attributes()},
      typeid(Response),
      [read = std::move(on_chunk)](const detail::any_value& chunk,
                                   const chunk_taken& taken) mutable {
        if (!read) return error{errc::bad_input, "the reader of the stream is empty"};
        read(*static_cast<const Response*>(chunk.get()), taken);
        return error{};
      },
      [finish = std::move(done)](const detail::any_result& response) mutable {
        if (finish) finish(detail::typed<Response>(response));
      });
}

}  // namespace troupe
