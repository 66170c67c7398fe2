#include "chaos/engine/faults/families.hpp"
#include "messages/discovery/cache.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe::chaos {

namespace {

/// Flips one bit of the content hash in a message: in a cache entry on its way to its shard, or in
/// the job of a stage.
class corruption final : public fault {
 public:
  explicit corruption(const fault_settings& settings) : probability_(settings.number("share")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    const auto& content = delivery.message.content();
    const bool can_corrupt =
        content.match_elements<cache_insert>() || content.match_elements<stage_job>();
    if (!can_corrupt || !context.rng().chance(probability_)) return;
    const auto bit = std::uint64_t{1} << context.rng().below(64);
    delivery.changes.push_back(
        [bit](caf::mailbox_element_ptr message) { return flip(std::move(message), bit); });
    context.fire(delivery.target);
  }

 private:
  static caf::mailbox_element_ptr flip(caf::mailbox_element_ptr message, std::uint64_t bit) {
    auto& content = message->content();
    if (content.match_elements<cache_insert>()) {
      auto entry = content.get_as<cache_insert>(0);
      // A negative entry has no result and therefore no content hash.
      if (!entry.result) return message;
      auto damaged = std::make_shared<discovery_result>(*entry.result);
      damaged->input.low ^= bit;
      entry.result = std::move(damaged);
      return caf::make_mailbox_element(message->sender, message->mid, {}, std::move(entry));
    }
    auto job = content.get_as<stage_job>(0);
    job.content.low ^= bit;
    return caf::make_mailbox_element(message->sender, message->mid, {}, std::move(job));
  }

  double probability_;
};

}  // namespace

fault_family corruption_family() {
  return {
      .name = "corruption",
      .about = "Bits turn over: in cache entries on their way to a shard, in the jobs of stages.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.05, 0, 1,
                      "of such messages that are damaged"}},
      .make = [](const fault_settings& settings) { return std::make_unique<corruption>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
