#include <troupe/module/actor_base.hpp>

#include <stdexcept>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

// Kills the receivers of some messages, as if their handlers had thrown an exception.
class crash_on_message final : public fault {
 public:
  explicit crash_on_message(const fault_settings& settings)
      : probability_(settings.number("share")), is_late_(settings.word("when") == "after") {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (is_late_ && !delivery.message.mid.is_request()) return;
    if (delivery.lost || !context.rng().chance(probability_)) return;
    context.fire(delivery.target);
    if (!is_late_) {
      delivery.kills_receiver = true;
      return;
    }
    delivery.response_changes.emplace_back(
        [&context, target = delivery.target](caf::mailbox_element_ptr response) {
          context.system().actors().kill(target);
          const auto thrown = std::make_exception_ptr(std::runtime_error("injected crash"));
          return caf::make_mailbox_element(response->sender, response->mid, {},
                                           crash_error(thrown, {}, true));
        });
  }

 private:
  double probability_;
  bool is_late_;  // The handler has done its work.
};

// Kills actors at any moment, whatever they are doing.
class kill final : public fault {
 public:
  explicit kill(const fault_settings& settings) : count_(settings.number("count")) {}

  [[nodiscard]] bool needs_messages() const override { return false; }
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    std::vector<fault_target> candidates(targets.begin(), targets.end());
    for (double n = 0; n < count_ && !candidates.empty(); ++n) {
      const auto index = context.rng().below(candidates.size());
      if (context.system().actors().kill(candidates[index])) context.fire(candidates[index]);
      candidates.erase(candidates.begin() + static_cast<std::ptrdiff_t>(index));
    }
  }

 private:
  double count_;
};

// Kills an actor and lets its next starts fail.
class crash_while_starting final : public fault {
 public:
  explicit crash_while_starting(const fault_settings& settings)
      : count_(settings.number("count")), failures_left_(count_) {}

  [[nodiscard]] bool needs_messages() const override { return false; }
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    failures_left_ = count_;
    if (targets.empty()) return;
    context.system().actors().kill(targets[context.rng().below(targets.size())]);
  }

  bool fails_start(const fault_target& target, fault_context& context) override {
    if (failures_left_ <= 0) return false;
    --failures_left_;
    context.fire(target);
    return true;
  }

 private:
  double count_;
  double failures_left_;
};

// Kills an actor while its node is being stopped in an orderly way.
class crash_while_stopping final : public fault {
 public:
  [[nodiscard]] bool needs_messages() const override { return false; }
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    const auto victim = targets[context.rng().below(targets.size())];
    context.system().node(victim.node).restart();
    if (context.system().actors().kill(victim)) context.fire(victim);
  }
};

}  // namespace

fault_family crash_family() {
  return {.name = "crash",
          .about = "Actors die: of a message, of a kill, while they start or while they stop.",
          .scope = fault_scope::actors,
          .parameters = {{"how",
                          parameter_unit::word,
                          0,
                          0,
                          0,
                          "what they die of",
                          {"exception", "kill", "starting", "stopping"}},
                         {"share", parameter_unit::fraction, 0.01, 0, 1,
                          "of messages that kill their receiver (exception)"},
                         {"count", parameter_unit::number, 1, 1, 1000,
                          "actors killed, or starts that fail, each time"},
                         {"when",
                          parameter_unit::word,
                          0,
                          0,
                          0,
                          "before or after the request was handled (exception)",
                          {"before", "after"},
                          false}},
          .make = [](const fault_settings& settings) -> std::unique_ptr<fault> {
            const auto& cause = settings.word("how");
            if (cause == "kill") return std::make_unique<kill>(settings);
            if (cause == "starting") return std::make_unique<crash_while_starting>(settings);
            if (cause == "stopping") return std::make_unique<crash_while_stopping>();
            return std::make_unique<crash_on_message>(settings);
          },
          .live = live_mode::own_process};
}

}  // namespace troupe::chaos
