#include "chaos/engine/faults/families.hpp"
#include "chaos/engine/system/message_controls.hpp"

namespace troupe::chaos {

namespace {

/// Replaces responses by others that are well formed but wrong.
class byzantine final : public fault {
 public:
  explicit byzantine(const fault_settings& settings)
      : probability_(settings.number("share")), foreign_(settings.word("how") == "foreign") {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    const bool is_request = delivery.message.mid.is_request();
    if (!is_request || !context.rng().chance(probability_)) return;
    delivery.response_changes.push_back(
        [this, &context, target = delivery.target](caf::mailbox_element_ptr response) {
          return falsify(std::move(response), target, context);
        });
  }

  void end(fault_context&) override { previous_.clear(); }

 private:
  // With `foreign`, the replacement is an earlier response to another request. Otherwise it is
  // empty.
  caf::mailbox_element_ptr falsify(caf::mailbox_element_ptr response, const fault_target& target,
                                   fault_context& context) {
    auto replacement = context.system().messages().emptied(*response);
    if (!replacement) return response;
    if (foreign_) {
      replacement->content =
          std::exchange(previous_[replacement->kind], response->copy_content_to_message());
      if (replacement->content.empty()) return response;
    }
    context.fire(target);
    return caf::make_mailbox_element(response->sender, response->mid, {},
                                     std::move(replacement->content));
  }

  double probability_;
  bool foreign_;
  std::map<std::string_view, caf::message> previous_;  // the latest response of each kind
};

}  // namespace

fault_family byzantine_family() {
  return {
      .name = "byzantine",
      .about =
          "Answers are well formed and wrong: those of an earlier, other request, or empty ones.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.05, 0, 1,
                      "of answers that are replaced"},
                     {"how", parameter_unit::word, 0, 0, 0, "by what", {"foreign", "empty"}}},
      .make = [](const fault_settings& settings) { return std::make_unique<byzantine>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
