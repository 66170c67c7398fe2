#include "bench/load/load_inputs.hpp"

#include <cstring>
#include <mutex>

namespace troupe::bench {

namespace {

constexpr std::size_t messages = 100;
constexpr std::size_t bytes = 200;

}  // namespace

/// The copies of one template. They may be released on any thread, and may outlive the generator.
class load_inputs::recycler : public std::enable_shared_from_this<recycler> {
 public:
  explicit recycler(traffic_group_ptr original) : original_(std::move(original)) {}

  std::shared_ptr<traffic_group> take() {
    return {unused_copy().release(), [self = shared_from_this()](traffic_group* released) {
              const std::lock_guard hold(self->lock_);
              self->unused_.emplace_back(released);
            }};
  }

 private:
  std::unique_ptr<traffic_group> unused_copy() {
    const std::lock_guard hold(lock_);
    if (unused_.empty()) return std::make_unique<traffic_group>(*original_);
    std::unique_ptr<traffic_group> copy = std::move(unused_.back());
    unused_.pop_back();
    return copy;
  }

  traffic_group_ptr original_;
  std::mutex lock_;
  std::vector<std::unique_ptr<traffic_group>> unused_;
};

load_inputs::load_inputs(double hit_ratio, std::uint64_t seed) : hit_ratio_(hit_ratio), rng_(seed) {
  for (std::size_t i = 0; i < template_count; ++i) {
    templates_.push_back(std::make_shared<recycler>(records(messages, bytes, seed + i)));
  }
}

// The last bytes of every message contain the number of the input. The headers, and so the format,
// stay the same.
traffic_group_ptr load_inputs::next() {
  std::uniform_real_distribution<double> uniform(0, 1);
  if (!recent_.empty() && uniform(rng_) < hit_ratio_) return recent_[rng_() % recent_.size()];
  std::shared_ptr<traffic_group> fresh = templates_[number_ % templates_.size()]->take();
  ++number_;
  for (const auto& message : fresh->messages) {
    std::memcpy(fresh->bytes.data() + message.offset + message.size - sizeof number_, &number_,
                sizeof number_);
  }
  if (hit_ratio_ > 0) recent_.push_back(fresh);
  if (recent_.size() > max_recent) recent_.pop_front();
  return fresh;
}

}  // namespace troupe::bench
