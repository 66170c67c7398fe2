#pragma once

#include <cstdint>

// What a fatal signal on the thread of a worker notes for the quarantine. It is the second line of the crash note,
// with a version and decimal numbers:
//
//   blame 1 FINGERPRINT IDENTITY TIME REQUEST IS_TIMER SERVICE VERSION

namespace troupe::detail {

/// The request that a worker runs. The fields are those of `Quarantine.Entry` in messages/cluster.proto. They are
/// all 0 unless its service is under suspicion.
struct fatal_mark {
  std::uint64_t fingerprint = 0;
  std::uint64_t identity = 0;
  std::int64_t changed_ms = 0;
  std::uint64_t request = 0;
  bool is_timer = false;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local fatal_mark mark_of_thread;

inline constexpr int max_last_words_ms = 1000;

/// The line then also goes to this socket, and the signal waits for a byte in return, for `max_last_words_ms` at
/// most. A process has one such socket.
void send_last_words_to(int descriptor);
void stop_sending_last_words_to(int descriptor);

}  // namespace troupe::detail
