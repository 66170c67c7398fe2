#include "runtime/grpc/services/folded_response.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/message.h>

#include <algorithm>
#include <utility>

namespace troupe::grpc_services {
namespace {

// A response of this size is not rejected for those of other calls.
constexpr std::uint64_t small_response_bytes = 4096;

error response_too_large(const grpc_stream_options& limits) {
  return {errc::too_large,
          concat({"the response has more than ", std::to_string(limits.max_response_bytes),
                  " bytes (max_response_bytes); send fewer requests in a call"})};
}

}  // namespace

folded_response::folded_response(const google::protobuf::Message& prototype, byte_count total)
    : message_(prototype.New()), total_(std::move(total)) {}

error folded_response::check(const grpc_stream_options& limits) {
  if (results_ == 0 || results_ * result_bytes_ + request_bytes_ < bytes_ / 4) return {};
  const std::uint64_t before = std::exchange(bytes_, message_->ByteSizeLong());
  const std::uint64_t growth = bytes_ - std::min(before, bytes_);
  result_bytes_ = std::max(min_result_bytes, growth / results_);
  results_ = request_bytes_ = 0;
  *total_ += bytes_;
  const std::uint64_t total = *total_ -= before;
  if (bytes_ > limits.max_response_bytes) return response_too_large(limits);
  if (growth == 0 || bytes_ <= small_response_bytes || total <= limits.max_folded_bytes) return {};
  return {errc::overloaded,
          "the responses of this method take as much memory as they may (max_folded_bytes)"};
}

result<std::string> folded_response::serialize(const grpc_stream_options& limits) const {
  if (message_->ByteSizeLong() > limits.max_response_bytes) return response_too_large(limits);
  return message_->SerializeAsString();
}

}  // namespace troupe::grpc_services
