#pragma once

#include "messages/usual_time.hpp"
#include "runtime/service/keys/mailbox.hpp"

// Which calls a hot key gives up (docs/guides/keys.md#keys-in-trouble). A burst may use its whole deadline. Under lasting
// overload half of it stays free, for turns that take longer than usual. Sends, urgent calls and admitted calls are never shed.
//
// Any thread may call these functions while it holds the lock of the mailbox.

namespace troupe::detail {

/// Whether a new call would wait too long behind this many of those in the mailbox.
[[nodiscard]] bool would_wait_too_long(const mailbox& box, const mailbox_call& call,
                                       std::size_t ahead, duration turn_time, time_point now);
/// The same behind all.
[[nodiscard]] inline bool would_wait_too_long(const mailbox& box, const mailbox_call& call,
                                              duration turn_time, time_point now) {
  return box.calls() != nullptr && would_wait_too_long(box, call, box.calls()->all, turn_time, now);
}

/// For a call that has found no room. Notes the overload, and returns the call that must make room for it: the newest of
/// the caller that has the most, if that has more than its own would. Null means that the new call is rejected.
[[nodiscard]] mailbox_call* make_room_for(const mailbox& box, const mailbox_call& call,
                                          time_point now);

/// For a waiting call whose turn has come. Returns an error if it is not worth it.
[[nodiscard]] error check_first_call(const mailbox& box, const mailbox_call& first,
                                     duration turn_time, time_point now);

[[nodiscard]] error overloaded_key(
    const char* text = "the key has more requests than it can serve in time");
[[nodiscard]] error waited_too_long_for_key();

}  // namespace troupe::detail
