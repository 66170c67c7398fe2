#pragma once

#include <troupe/grpc_pipeline.hpp>

#include <deque>
#include <map>
#include <mutex>
#include <optional>

#include "runtime/grpc/services/folded_response.hpp"

namespace troupe::grpc_services {

/// Joins the calls of one streaming method to its pipeline. A response leaves the pipeline at once and waits in its
/// call, so a client that does not read slows only itself. A call that fails ends when the responses to its
/// earlier requests are written.
///
/// A call is owned by its callbacks, and by this table while it has items. So one that is cancelled needs no notice.
class call_table final : public detail::grpc_streams,
                         public std::enable_shared_from_this<call_table> {
 public:
  /// Unless it `streams_requests`, the only request of a call is its body.
  call_table(detail::protobuf_service types, const grpc_stream_options& options,
             bool streams_requests = true);

  void accept(const grpc_call_ptr& call);

  std::uint64_t open(std::function<void()> wake, std::uint64_t seed) override;
  void read(detail::read_buffer& buffer) override;
  void write(item_origin origin, const google::protobuf::Message& response) override;
  std::shared_ptr<google::protobuf::Message> summary_of(
      item_origin origin, const google::protobuf::Message& prototype) override;
  void reject(item_origin origin, const error& reason) override;
  void acknowledge(std::span<const item_origin> items) override;
  void close(std::uint64_t incarnation, const error& reason) override;

 private:
  enum class phase : std::uint8_t { paused, reading, has_all_requests, finished };
  struct stream {
    grpc_call_ptr call;
    item_info next;                                        // of the next request
    std::map<std::uint64_t, std::size_t> open_bytes = {};  // of the requests under way, by offset
    std::size_t unsent = 0;
    phase state = phase::paused;
    error failure = {};
    std::uint64_t failed_offset = 0;
    std::shared_ptr<folded_response> summary = {};  // null stands for an empty one

    void fail_from(std::uint64_t offset, const error& reason);
    [[nodiscard]] bool wants(std::uint64_t offset) const;
    /// Only on the worker of the pipeline, which changes the summary without the lock.
    void check_summary(const grpc_stream_options& limits);
    void reply(const grpc_stream_options& limits);
  };
  using stream_ptr = std::shared_ptr<stream>;

  [[nodiscard]] result<detail::any_value> parse(const std::string& message) const;
  void receive(const stream_ptr& target, const std::optional<std::string>& message);
  // These need the lock.
  [[nodiscard]] stream_ptr find(item_origin origin) const;
  void fail_busy_calls(const error& reason);
  void release(item_origin origin);
  void drop_cancelled_requests();
  void advance(const stream_ptr& target);

  const detail::protobuf_service types_;
  const grpc_stream_options options_;
  const bool streams_requests_;
  // A cancelled call ends on any thread, and may outlive the table.
  const folded_response::byte_count folded_bytes_ = std::make_shared<std::atomic<std::uint64_t>>(0);
  std::mutex lock_;  // Calls run on the threads of the server, and the pipeline on its worker.
  std::function<void()> wake_;
  std::string key_prefix_;  // random, since keyed state outlives the table and is shared
  error closed_by_{errc::unavailable, "the pipeline of this method has not started"};
  std::uint64_t incarnation_ = 0;
  std::uint64_t last_stream_ = 0;
  std::uint64_t bytes_ = 0;
  std::map<std::uint64_t, stream_ptr> busy_;
  std::deque<detail::source_item> waiting_;  // for credit
};

}  // namespace troupe::grpc_services
