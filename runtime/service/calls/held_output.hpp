#pragma once

#include <functional>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/calls/turn_output.hpp"

// What a client does while `is_output_held`. An effect that fails when it leaves counts as a lost message of its receiver.

namespace troupe::detail {

/// In place of `service_client::send`. Returns false, and takes nothing over, if the call may leave at once.
[[nodiscard]] bool hold_call(hosted_client& client, outgoing_request& request,
                             std::move_only_function<void(any_result)>& done);
/// In place of `service_client::post` and `post_moved`.
[[nodiscard]] error hold_send(hosted_client& client, any_value&& message,
                              const shared_attributes& attributes, send_mode mode);
[[nodiscard]] error hold_moved(hosted_client& client, void* message,
                               const value_operations& operations,
                               const shared_attributes& attributes);
/// In place of `service_client::watch_key` and `unwatch_key`.
[[nodiscard]] error hold_watch(hosted_client& client,
                               const std::shared_ptr<service_client>& watcher,
                               const any_value& notice);
void hold_unwatch(hosted_client& client, const std::shared_ptr<service_client>& watcher);
/// For any other effect on this client.
[[nodiscard]] error hold_effect(hosted_client& client,
                                std::move_only_function<error(service_client&)> effect);
/// For an effect without a client. The function takes the `problem` of `held_effect::end`.
[[nodiscard]] error hold_output(std::move_only_function<void(const error*)> effect);
/// Blocks until a call may leave.
[[nodiscard]] error await_commit(service_host& host, time_point deadline);

}  // namespace troupe::detail
