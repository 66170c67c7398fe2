#pragma once

#include <troupe/grpc_pipeline.hpp>

#include <atomic>

namespace troupe::grpc_services {

/// The one response of a call that folds its results. To measure a message takes time in proportion to its size, so
/// that happens only when it may have grown by a quarter. Its size counts in `total` while it lives.
class folded_response {
 public:
  using byte_count = std::shared_ptr<std::atomic<std::uint64_t>>;

  folded_response(const google::protobuf::Message& prototype, byte_count total);
  folded_response(const folded_response&) = delete;
  folded_response& operator=(const folded_response&) = delete;
  ~folded_response() { *total_ -= bytes_; }

  [[nodiscard]] const std::shared_ptr<google::protobuf::Message>& message() const noexcept {
    return message_;
  }
  void count_result() noexcept { ++results_; }
  void count_request(std::size_t bytes) noexcept { request_bytes_ += bytes; }
  /// Nobody may change the message meanwhile.
  [[nodiscard]] error check(const grpc_stream_options& limits);
  /// Returns `too_large` if it has outgrown the limit since the last measurement.
  [[nodiscard]] result<std::string> serialize(const grpc_stream_options& limits) const;

 private:
  static constexpr std::uint64_t min_result_bytes = 1024;

  const std::shared_ptr<google::protobuf::Message> message_;
  const byte_count total_;
  std::uint64_t bytes_ = 0;                        // at the last measurement
  std::uint64_t result_bytes_ = min_result_bytes;  // that a result is expected to add
  // These count from the last measurement.
  std::uint64_t results_ = 0;
  std::uint64_t request_bytes_ = 0;
};

}  // namespace troupe::grpc_services
