// The skips of GoogleTest for skips_test.py.
#include <gtest/gtest.h>

TEST(skips, with_reason) { GTEST_SKIP() << "no tea"; }
TEST(skips, without_reason) { GTEST_SKIP(); }
