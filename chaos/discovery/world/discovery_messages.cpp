#include "chaos/discovery/world/discovery_messages.hpp"

#include <troupe/support/text.hpp>

#include <memory>
#include <utility>

#include "messages/discovery/cache.hpp"
#include "messages/discovery/coordinator.hpp"
#include "messages/discovery/sla_counts.hpp"
#include "messages/discovery/stage.hpp"
#include "runtime/apps/discovery/ingress_actor.hpp"

namespace troupe::chaos {

namespace {

class known_messages final : public message_controls {
 public:
  [[nodiscard]] bool is_work(const caf::mailbox_element& message) const override {
    const auto& content = message.content();
    return content.match_elements<cache_insert>() || content.match_elements<cache_abandon>() ||
           content.match_elements<sla_counts>() ||
           content.match_elements<detail::ingress_request>();
  }

  [[nodiscard]] message_label label_of(const caf::mailbox_element& message) const override {
    const auto& content = message.content();
    if (content.match_elements<stage_job>()) {
      return {content.get_as<stage_job>(0).id.value, "stage job"};
    }
    if (content.match_elements<coordinator_job>()) {
      return {content.get_as<coordinator_job>(0).request.id.value, "coordinator job"};
    }
    if (content.match_elements<detail::ingress_request>()) {
      return {content.get_as<detail::ingress_request>(0).job.request.id.value};
    }
    return {};
  }

  [[nodiscard]] std::optional<empty_response> emptied(
      const caf::mailbox_element& response) const override {
    if (response.content().match_elements<discovery_result_ptr>()) {
      return empty_response{"result", caf::make_message(discovery_result_ptr())};
    }
    if (response.content().match_elements<stage_response>()) {
      return empty_response{"stage", caf::make_message(stage_response{})};
    }
    return std::nullopt;
  }

  [[nodiscard]] bool can_corrupt(const caf::mailbox_element& message) const override {
    const auto& content = message.content();
    return content.match_elements<cache_insert>() || content.match_elements<stage_job>();
  }

  // The bits are those of the content hash.
  [[nodiscard]] caf::mailbox_element_ptr corrupt(caf::mailbox_element_ptr message,
                                                 std::uint64_t bits) const override {
    const auto& content = message->content();
    if (content.match_elements<cache_insert>()) {
      auto entry = content.get_as<cache_insert>(0);
      // A negative entry has no result and therefore no content hash.
      if (!entry.result) return message;
      auto damaged = std::make_shared<discovery_result>(*entry.result);
      damaged->input.low ^= bits;
      entry.result = std::move(damaged);
      return caf::make_mailbox_element(message->sender, message->mid, {}, std::move(entry));
    }
    auto job = content.get_as<stage_job>(0);
    job.content.low ^= bits;
    return caf::make_mailbox_element(message->sender, message->mid, {}, std::move(job));
  }
};

}  // namespace

const message_controls& discovery_messages() {
  static const known_messages messages;
  return messages;
}

fault_target workers_target(std::uint32_t node, stage_id stage) {
  return {node, concat({"compute/", to_string(stage), "/workers"}), actor_kind::worker};
}

}  // namespace troupe::chaos
