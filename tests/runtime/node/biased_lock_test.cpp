#include "runtime/node/biased_lock.hpp"

#include <gtest/gtest.h>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <mutex>
#include <vector>

namespace troupe::detail {
namespace {

void use(biased_lock& lock, int times) {
  for (int count = 0; count < times; ++count) const std::lock_guard hold(lock);
}

TEST(a_biased_lock, has_an_owner_after_a_whole_streak_and_until_another_thread_takes_it) {
  biased_lock lock(3);
  use(lock, 2);
  std::thread([&lock] { use(lock, 1); }).join();
  use(lock, 2);
  EXPECT_FALSE(lock.has_owner());
  use(lock, 1);
  EXPECT_EQ(lock.has_owner(), biased_lock::may_have_owners());
  std::thread([&lock] { use(lock, 1); }).join();
  EXPECT_FALSE(lock.has_owner());
}

// Ends with 0 if a lock gets no owner in a process that has forbidden `membarrier` after its start.
[[noreturn]] void use_behind_a_filter() {
  std::array<sock_filter, 4> rules{{{BPF_LD | BPF_W | BPF_ABS, 0, 0, 0},
                                    {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_membarrier},
                                    {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM},
                                    {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}}};
  const sock_fprog filter{rules.size(), rules.data()};
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-vararg): the interface of the system
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
    std::_Exit(2);
  biased_lock lock(2);
  use(lock, 3);
  std::_Exit(lock.has_owner() ? 1 : 0);
}

TEST(a_biased_lock, has_no_owner_if_the_program_forbids_barriers_before_it_makes_one) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // The child starts anew.
  EXPECT_EXIT(use_behind_a_filter(), testing::ExitedWithCode(0), "");
}

TEST(a_biased_lock, is_taken_from_an_owner_that_has_ended) {
  biased_lock lock(2);
  std::thread([&lock] { use(lock, 3); }).join();
  use(lock, 1);
  EXPECT_FALSE(lock.has_owner());
}

// The counters are plain, so a fault loses a count, and the thread sanitizer sees it.
TEST(a_biased_lock, excludes_threads_while_its_owner_changes_and_holds_a_second_one) {
  constexpr int threads = 4;
  constexpr int rounds = 200'000;
  biased_lock outer(2);
  biased_lock inner(2);
  int under_outer = 0;
  int under_inner = 0;
  std::vector<std::jthread> running(threads);
  for (std::jthread& thread : running) {
    thread = std::jthread([&] {
      for (int round = 0; round < rounds; ++round) {
        std::unique_lock hold(outer);
        ++under_outer;
        if (round % 2 == 0) hold.unlock();
        const std::lock_guard hold_inner(inner);
        if (round % 4 == 1) hold.unlock();
        ++under_inner;
      }
    });
  }
  running.clear();
  EXPECT_EQ(under_outer, threads * rounds);
  EXPECT_EQ(under_inner, threads * rounds);
}

}  // namespace
}  // namespace troupe::detail
