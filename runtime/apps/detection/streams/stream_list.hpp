#pragma once

#include <troupe/published.hpp>
#include <troupe/result.hpp>

#include <functional>
#include <future>
#include <span>
#include <vector>

namespace troupe::detection {

class flow_stream;

/// As `pipeline_context::post`.
using stream_post = std::function<void(std::function<void(error)>)>;

/// Stores a position of an input. It is called on any thread, once the store has all that came before that position.
using position_writer = std::function<error()>;
using stream_position = published<position_writer>;

/// How other threads reach a stream: by messages to its worker. It may outlive the stream.
struct stream_address {
  std::string input;
  stream_post post;     // Empty in a simulation, where nobody can wait and nothing runs meanwhile.
  flow_stream* stream;  // Only its worker uses it. It is null after the end.
  std::shared_future<void> end;  // is ready once the stream has saved its past for the last time
  std::shared_ptr<stream_position> position = std::make_shared<stream_position>();
};
using stream_addresses = std::vector<std::shared_ptr<const stream_address>>;

inline constexpr duration max_stream_wait = std::chrono::seconds(3);

/// Calls `visit` on the worker of each stream, with its index, so several calls may run at once. A stream that ends
/// first is left out, and has ended by the return. Returns `unavailable` if one has done neither within `max_wait`; the
/// others were visited all the same. No call runs after the return. Blocks, so it is not for the worker of a stream.
[[nodiscard]] error visit_streams(const stream_addresses& streams,
                                  const std::function<void(std::size_t, flow_stream&)>& visit,
                                  duration max_wait = max_stream_wait);

/// The streams that exist now. One is listed before it reads its past, and until it has saved it for the last time.
using stream_list = published<stream_addresses>;

/// What `look` returns for each stream. One that has ended meanwhile leaves an empty value.
template <class Look, class Value = std::invoke_result_t<Look, const flow_stream&>>
[[nodiscard]] result<std::vector<Value>> collect_from(const stream_list& running,
                                                      const Look& look) {
  const stream_list::version streams = running.get();
  std::vector<Value> values(streams->size());
  const auto keep = [&](std::size_t index, flow_stream& stream) { values[index] = look(stream); };
  if (error problem = visit_streams(*streams, keep)) return problem;
  return values;
}

}  // namespace troupe::detection
