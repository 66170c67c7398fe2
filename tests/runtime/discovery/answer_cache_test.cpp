#include "runtime/apps/discovery/answer_cache.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class near_cache_test : public ::testing::Test {
 protected:
  near_cache_test() {
    job.request.id = {1};
    job.request.input = std::make_shared<traffic_group>();
    job.input = {3, 4};
    job.accepted = now;
    job.deadline = now + 1s;
  }

  void keep(const discovery_result& answer) {
    cache.keep(job, std::make_shared<const discovery_result>(answer), now);
  }

  [[nodiscard]] discovery_result answer() const {
    discovery_result out;
    out.id = job.request.id;
    out.input = job.input;
    return out;
  }

  std::shared_ptr<std::atomic<std::uint64_t>> invalidations =
      std::make_shared<std::atomic<std::uint64_t>>(0);
  answer_cache cache{cache::result_cache::options{}, 1, invalidations};
  coordinator_job job;
  time_point now = time_point{} + 1h;
};

TEST_F(near_cache_test, returns_a_complete_answer_with_its_age) {
  keep(answer());
  const auto found = cache.find(job, now + 100ms);
  ASSERT_TRUE(found);
  EXPECT_TRUE((*found)->from_cache);
  EXPECT_EQ((*found)->age, 100ms);
}

TEST_F(near_cache_test, stores_neither_partial_answers_nor_fallbacks_nor_cached_answers) {
  auto partial_answer = answer();
  partial_answer.partial = true;
  keep(partial_answer);
  for (const auto kind : {fallback::fast, fallback::cached, fallback::partial}) {
    auto other = answer();
    other.fallback_used = kind;
    keep(other);
  }
  auto cached = answer();
  cached.from_cache = true;
  keep(cached);
  EXPECT_FALSE(cache.find(job, now));
}

TEST_F(near_cache_test, ignores_requests_that_disable_it_and_drops_all_on_an_invalidation) {
  keep(answer());
  auto fresh = job;
  fresh.request.use_cache = false;
  EXPECT_FALSE(cache.find(fresh, now));
  ++*invalidations;
  EXPECT_FALSE(cache.find(job, now));
}

}  // namespace
}  // namespace troupe::detail
