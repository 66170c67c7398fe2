// A library for LD_PRELOAD that slows the steady clock, and the waits of condition variables on it, by the factor in
// SLOW_CLOCK. Under valgrind, timers and time limits then act as at full speed, whatever the load of the machine.

#include <dlfcn.h>
#include <pthread.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t nanoseconds_in_second = 1'000'000'000;

struct slow_clock {
  slow_clock() {
    if (const char* text = secure_getenv("SLOW_CLOCK"))
      factor = std::clamp<std::int64_t>(std::strtol(text, nullptr, 10), 1, 10'000);
    read(CLOCK_MONOTONIC, &start);
  }

  /// At most a day, so that a product with the factor cannot overflow.
  [[nodiscard]] std::int64_t since_start(const timespec& time) const {
    return std::clamp<std::int64_t>(time.tv_sec - start.tv_sec, 0, 86'400) * nanoseconds_in_second +
           time.tv_nsec;
  }

  [[nodiscard]] timespec after_start(std::int64_t nanoseconds) const {
    return {start.tv_sec + nanoseconds / nanoseconds_in_second,
            nanoseconds % nanoseconds_in_second};
  }

  decltype(&clock_gettime) read =
      reinterpret_cast<decltype(read)>(dlsym(RTLD_NEXT, "clock_gettime"));
  decltype(&pthread_cond_clockwait) wait =
      reinterpret_cast<decltype(wait)>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  std::int64_t factor = 1;
  timespec start = {};
};

const slow_clock& slowed() {
  static const slow_clock clock;
  return clock;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library uses reserved names
extern "C" int clock_gettime(clockid_t id, timespec* time) noexcept {
  const slow_clock& clock = slowed();
  const int status = clock.read(id, time);
  if (id == CLOCK_MONOTONIC) *time = clock.after_start(clock.since_start(*time) / clock.factor);
  return status;
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t id, const timespec* end) {
  const slow_clock& clock = slowed();
  const timespec real_end = clock.after_start(clock.since_start(*end) * clock.factor);
  return clock.wait(condition, mutex, id, id == CLOCK_MONOTONIC ? &real_end : end);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
