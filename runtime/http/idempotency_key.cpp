#include "runtime/http/idempotency_key.hpp"

#include <troupe/support/text.hpp>

#include "messages/idempotency_scope.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view hashed_key_prefix = "sha256:";

// The IETF draft asks for a string of RFC 8941, and many clients send bare text.
std::string unquoted_header_value(std::string_view value) {
  if (!value.starts_with('"')) return std::string(value);
  std::string text;
  std::size_t offset = 1;
  for (; offset + 1 < value.size() && value[offset] != '"'; ++offset) {
    if (value[offset] == '\\' && (value[offset + 1] == '"' || value[offset + 1] == '\\')) ++offset;
    text += value[offset];
  }
  return value.substr(offset) == "\"" ? text : std::string(value);
}

}  // namespace

void add_idempotency_key(const http_request& request, call_attributes& attributes,
                         const detail::shared_attributes& of_handle) {
  const auto header = request.header("Idempotency-Key");
  if (!header) return;
  std::string& key = attributes.idempotency_key = unquoted_header_value(trimmed(*header));
  if (key.empty()) return;
  const bool names_user = request.user == attributes.caller && !has_shared_scope(attributes.caller);
  const bool is_scoped =
      (request.user.empty() || names_user) && detail::or_defaults(of_handle).caller.empty();
  // A client must not be able to name the hash of another one.
  if (is_scoped && key.size() <= max_idempotency_key_bytes && !key.starts_with(hashed_key_prefix))
    return;
  const std::string_view scope = idempotency_scope(attributes.caller);
  key = concat({hashed_key_prefix, sha256_hex(concat({request.user, "\n", scope, "\n", key}))});
}

}  // namespace troupe::http
