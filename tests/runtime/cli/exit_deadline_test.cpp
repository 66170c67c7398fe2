#include "runtime/cli/exit_deadline.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

[[noreturn]] void hang_with_deadline() {
  const exit_deadline deadline(std::chrono::milliseconds(1), "a handler is stuck\n");
  for (;;) ::pause();
}

[[noreturn]] void end_in_time() {
  {
    const exit_deadline deadline(std::chrono::hours(1), "a handler is stuck\n");
  }
  std::_Exit(0);
}

TEST(exit_deadline, ends_a_process_that_is_stuck_and_no_other) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(hang_with_deadline(), testing::ExitedWithCode(1), "a handler is stuck");
  EXPECT_EXIT(end_in_time(), testing::ExitedWithCode(0), "^$");
}

}  // namespace
}  // namespace troupe::cli
