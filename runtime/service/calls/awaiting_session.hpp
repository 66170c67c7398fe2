#pragma once

#include <troupe/keyed.hpp>

#include <memory>

namespace troupe::detail {

struct keyed_request;

/// What a call learns of the entity that awaits it. Each `key_lifetime` is one. Only the scope of its handler may read it.
struct awaiting_session : key_session {
  /// Sets `request`, if that is open and has no record yet.
  virtual void make_record() {}

  std::shared_ptr<const keyed_request> request;
  bool is_open = false;  // Otherwise the request has ended, or there is none.
};

}  // namespace troupe::detail
