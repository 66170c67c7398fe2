#pragma once

#include "runtime/service/calls/output_gate.hpp"
#include "runtime/service/calls/service_client.hpp"

// What a client does while `is_output_held`.

namespace troupe::detail {

/// In place of `service_client::send` and `service_client::post`, which they call after the commit.
void hold_call(hosted_client& client, outgoing_request&& request,
               std::move_only_function<void(any_result)>&& done);
[[nodiscard]] error hold_send(hosted_client& client, any_value&& message,
                              const shared_attributes& attributes, send_mode mode);
/// Blocks until a call may leave.
[[nodiscard]] error await_commit(service_host& host, time_point deadline);

}  // namespace troupe::detail
