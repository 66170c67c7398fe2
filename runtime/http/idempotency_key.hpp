#pragma once

#include <troupe/http.hpp>

namespace troupe::http {

/// Sets `attributes.idempotency_key` if the request has the header Idempotency-Key. No value is rejected.
/// `of_handle` are attributes that will override them. A key has the `idempotency_scope` of its caller; where that
/// does not stand for the client and its token, or the key is too long, it is replaced by a hash of all three.
void add_idempotency_key(const http_request& request, call_attributes& attributes,
                         const detail::shared_attributes& of_handle = {});

}  // namespace troupe::http
