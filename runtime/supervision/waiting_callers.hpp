#pragma once

#include <troupe/module/caf.hpp>
#include <troupe/module/open_requests.hpp>

namespace troupe::supervision {

/// Callers that wait for the same event and get the same response. Those that still wait at the end
/// of this object get CAF's `request_receiver_down`.
class waiting_callers {
 public:
  /// Adds the sender of the message that `self` is handling. The result is the response of the
  /// handler.
  template <class Self>
  [[nodiscard]] caf::result<caf::ok_atom> add(Self* self) {
    auto promise = self->template make_response_promise<caf::ok_atom>();
    open_.add(promise, no_deadline);
    return promise;
  }

  /// Responds to all callers in the order in which they came: with `ok`, or with `error` if it is
  /// one.
  void answer(const caf::error& error = {}) {
    while (const auto key = open_.first_due(no_deadline)) {
      if (error) {
        open_.answer(*key, error);
      } else {
        open_.answer(*key, caf::ok_atom::value);
      }
    }
  }

 private:
  static constexpr time_point no_deadline = time_point::max();

  open_requests<caf::typed_response_promise<caf::ok_atom>> open_;
};

}  // namespace troupe::supervision
