#include <algorithm>
#include <string>
#include <vector>

#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

/// A writer whose database, in virtual time, is slow, down or cut off, or loses its responses.
class erratic_store {
 public:
  explicit erratic_store(std::uint64_t seed) : random_(seed) { restart(); }

  void step() {
    if (random_.chance(0.15)) fault_ = static_cast<fault>(random_.below(5));
    if (random_.chance(0.05)) restart();
    if (random_.chance(0.1)) return recover();
    const std::string number = std::to_string(++writes_);
    const auto policy = random_.chance(0.8) ? when_down::queue : when_down::reject;
    const error problem = store_->set_setting("name", number, number, policy);
    EXPECT_TRUE(!problem || policy == when_down::reject) << problem.text;
    if (problem) return;
    acknowledged_.push_back(number);
    if (policy == when_down::reject) expect_all_applied();
  }

  void heal() {
    fault_ = fault::none;
    EXPECT_FALSE(store_->recover());
    expect_all_applied();
    EXPECT_EQ(store_->verify_audit()->problem, "");
  }

 private:
  enum class fault : std::uint8_t { none, slow, down, lost_responses, partition };

  void restart() {
    store_.emplace(settings_);
    shared_state& state = *store_->implementation();
    state.simulated = {[this] { return now_ / 1ms; },
                       [this](const std::function<void()>& call) { return use(call); }};
    state.check_writing = [this] { return fault_ == fault::partition ? down_ : error{}; };
  }

  error use(const std::function<void()>& call) {
    if (fault_ == fault::down) return down_;
    if (fault_ == fault::slow) now_ += random_.between(0ms, settings_.timeout);
    call();
    return fault_ == fault::lost_responses && random_.chance(0.5) ? down_ : error{};
  }

  // A backlog holds up no caller for much longer than the timeout.
  void recover() {
    const duration begun = now_;
    const error problem = store_->recover();
    EXPECT_LE(now_ - begun, 3 * settings_.timeout);
    if (!problem) expect_all_applied();
  }

  // Each write is applied at most once and after all earlier ones, and none that was acknowledged is missing.
  void expect_all_applied() {
    const fault previous = std::exchange(fault_, fault::none);
    std::vector<std::string> applied;
    const auto records = store_->audit_records(0);
    for (const audit_record& record : *records) applied.push_back(record.entry.user);
    const auto number = [](const std::string& text) { return std::stoi(text); };
    EXPECT_EQ(std::ranges::adjacent_find(applied, std::greater_equal(), number), applied.end());
    EXPECT_TRUE(std::ranges::includes(applied, acknowledged_, {}, number, number));
    EXPECT_EQ(store_->setting("name")->value.value_or(""), applied.empty() ? "" : applied.back());
    EXPECT_EQ(store_->status().queued_writes, 0U);
    fault_ = previous;
  }

  const error down_{errc::unavailable, "down"};
  const test::temporary_folder folder_;
  const store_section settings_{.file = folder_ / "store.sqlite", .timeout = 60s};
  rng random_;
  duration now_ = 1h;
  fault fault_ = fault::none;
  int writes_ = 0;
  std::vector<std::string> acknowledged_;
  std::optional<durable_store> store_;
};

TEST(an_erratic_store, applies_each_acknowledged_write_once_and_in_order) {
  for (std::uint64_t seed = 1; seed <= 8 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    erratic_store store(seed);
    for (int step = 0; step < 80; ++step) store.step();
    store.heal();
  }
}

}  // namespace
}  // namespace troupe::store
