#include <string>
#include <utility>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

/// Makes the shared cache store return corrupted values: a truncated one, one with a flipped bit,
/// the value of another key, or text that was never stored.
class store_garbage final : public fault {
 public:
  explicit store_garbage(const fault_settings& settings) : probability_(settings.number("share")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    context.system().store().corrupt([this, &context, target = targets.front()](std::string bytes) {
      if (bytes.empty() || !context.rng().chance(probability_)) return bytes;
      context.fire(target);
      return corrupted(std::move(bytes), context.rng());
    });
  }
  void end(fault_context& context) override { context.system().store().corrupt({}); }

 private:
  std::string corrupted(std::string bytes, seeded_rng& rng) {
    auto previous = std::exchange(last_bytes_, bytes);
    switch (rng.below(4)) {
      case 0: bytes.resize(rng.below(bytes.size())); return bytes;
      case 1: {
        auto& byte = bytes[rng.below(bytes.size())];
        byte = static_cast<char>(byte ^ (1 << rng.below(8)));
        return bytes;
      }
      case 2: return previous;
      default: return "-ERR what was that?";
    }
  }

  double probability_;
  std::string last_bytes_;
};

}  // namespace

fault_family store_garbage_family() {
  return {
      .name = "store_garbage",
      .about =
          "The cache that nodes share gives back damaged values, those of other keys, or nonsense.",
      .scope = fault_scope::nodes,
      .parameters = {{"share", parameter_unit::fraction, 0.5, 0, 1,
                      "of its values that are spoiled"}},
      .make = [](const fault_settings& settings) {
        return std::make_unique<store_garbage>(settings);
      }};
}

}  // namespace troupe::chaos
