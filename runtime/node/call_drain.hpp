#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

namespace troupe::detail {

/// The module that counts the work which a node has accepted. A stop awaits that before any module closes.
class call_drain : public interface {
 public:
  /// Blocks until no call, message, event or item is left, or `until` is reached.
  virtual void await_calls(time_point until) = 0;
};

}  // namespace troupe::detail
