#include "runtime/redis/redis_security.hpp"

#include <troupe/cache/redis_io.hpp>
#include <troupe/result.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>

#include "runtime/net/tls_stream.hpp"
#include "runtime/shared/secret_rule.hpp"

namespace troupe::cache {

result<net::tls_context> read_tls_files(const redis_tls& tls) {
  return net::make_tls_context(
      {.certificate = {.path = tls.certificate_file, .title = "cache.redis_certificate_file"},
       .key = {.path = tls.key_file, .title = "cache.redis_key_file"},
       .authorities = {.path = tls.ca_file, .title = "cache.redis_ca_file"},
       .are_optional = true});
}

void require_safe_way(const redis_options& connection) {
  const redis_tls& tls = connection.tls;
  if (!connection.password.empty() && !http::may_send_secret(connection.address, tls.enabled)) {
    throw std::runtime_error(concat({"cache.redis_password_file: ", http::secret_rule,
                                     "; set cache.redis_tls for ", connection.address}));
  }
  if (!tls.enabled && !concat({tls.ca_file, tls.certificate_file, tls.key_file}).empty())
    throw std::runtime_error("the files of Redis for TLS need cache.redis_tls: true");
}

}  // namespace troupe::cache
