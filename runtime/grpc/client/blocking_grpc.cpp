#include <troupe/support/blocking_grpc.hpp>

#include "runtime/grpc/client/call_rules.hpp"
#include "runtime/grpc/client/channel.hpp"

namespace troupe {

blocking_grpc_client::blocking_grpc_client(grpc_target target) : target_(std::move(target)) {
  if (const auto address = grpc_client::parse_address(target_.url))
    channel_ = std::make_shared<grpc_client::channel>(*address, target_);
}

grpc_outcome blocking_grpc_client::call(std::string_view method, std::string_view message,
                                        duration timeout,
                                        const std::function<bool()>& should_stop) const {
  result<grpc_client::exchange> request = grpc_client::make_exchange(target_, method, message, {});
  if (!request) return grpc_client::own_failure(request.error().code, request.error().text);
  const auto promise = std::make_shared<std::promise<grpc_client::raw_response>>();
  std::future<grpc_client::raw_response> response = promise->get_future();
  std::stop_source cancel;
  request->deadline =
      grpc_client::deadline_after(timeout > duration{0} ? timeout : duration::max());
  request->cancel = cancel.get_token();
  request->done = [promise](grpc_client::raw_response ended) {
    promise->set_value(std::move(ended));
  };
  channel_->start(*std::move(request));
  while (response.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
    if (should_stop && should_stop()) cancel.request_stop();
  }
  return grpc_client::outcome_of(response.get(), target_.max_response_bytes);
}

}  // namespace troupe
