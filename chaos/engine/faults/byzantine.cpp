#include "chaos/engine/faults/families.hpp"
#include "messages/discovery/cache.hpp"
#include "messages/discovery/stage.hpp"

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

  void end(fault_context&) override {
    last_result_.reset();
    last_stage_result_.reset();
  }

 private:
  caf::mailbox_element_ptr falsify(caf::mailbox_element_ptr response, const fault_target& target,
                                   fault_context& context) {
    auto& content = response->content();
    if (content.match_elements<discovery_result_ptr>()) {
      return replace_response(std::move(response), last_result_, target, context);
    }
    if (content.match_elements<stage_response>()) {
      return replace_response(std::move(response), last_stage_result_, target, context);
    }
    return response;
  }

  // With `foreign`, the replacement is an earlier response to another request. Otherwise it is
  // empty.
  template <class Response>
  caf::mailbox_element_ptr replace_response(caf::mailbox_element_ptr response,
                                            std::optional<Response>& previous,
                                            const fault_target& target, fault_context& context) {
    auto genuine = response->content().template get_as<Response>(0);
    Response replacement{};
    if (foreign_) {
      if (!previous) {
        previous = std::move(genuine);
        return response;
      }
      replacement = std::exchange(*previous, std::move(genuine));
    }
    context.fire(target);
    return caf::make_mailbox_element(response->sender, response->mid, {}, std::move(replacement));
  }

  double probability_;
  bool foreign_;
  std::optional<discovery_result_ptr> last_result_;
  std::optional<stage_response> last_stage_result_;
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
