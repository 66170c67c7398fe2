#pragma once

#include <optional>
#include <string>

#include "actors/cluster/membership/member_table.hpp"

namespace troupe::cluster {

/// Why a connection must end. Both sides log the text.
struct objection {
  rejection kind;
  std::string text;
};

[[nodiscard]] wire::Frame make_hello(const cluster_context& context, const member& self);

/// Returns why the other node that sent `hello` over this connection cannot be a member.
[[nodiscard]] std::optional<objection> check_hello(const wire::Hello& hello,
                                                   connection_id connection,
                                                   const cluster_context& context,
                                                   member_table& members);

/// Warns if the wall clocks differ by more than 30 s. The cluster does not depend on them, but
/// certificates and the readers of logs do.
void compare_clocks(const wire::Hello& hello, cluster_context& context);

}  // namespace troupe::cluster
