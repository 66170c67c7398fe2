#include "runtime/http/secret_rule.hpp"

#include <troupe/support/blocking_http.hpp>

#include <string_view>

namespace troupe::http {

bool may_send_secret(std::string_view host, bool has_tls) { return has_tls || is_loopback(host); }

}  // namespace troupe::http
