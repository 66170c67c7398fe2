#pragma once

#include <troupe/module/caf.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::chaos {

/// The request that a message belongs to (0 means none), and the name of the message in a timeline.
struct message_label {
  std::uint64_t request = 0;
  std::string_view kind = "order";
};

/// A response that is well formed and says nothing. Responses of one `kind` can be exchanged.
struct empty_response {
  std::string_view kind;
  caf::message content;
};

/// What faults have to know about the messages of a workload. This class knows none.
class message_controls : public controls {
 public:
  /// Whether faults may affect this message, although it is not a request.
  [[nodiscard]] virtual bool is_work(const caf::mailbox_element& /*message*/) const {
    return false;
  }
  [[nodiscard]] virtual message_label label_of(const caf::mailbox_element& /*message*/) const {
    return {};
  }
  /// Returns `nullopt` if faults cannot falsify this response.
  [[nodiscard]] virtual std::optional<empty_response> emptied(
      const caf::mailbox_element& /*response*/) const {
    return std::nullopt;
  }
  [[nodiscard]] virtual bool can_corrupt(const caf::mailbox_element& /*message*/) const {
    return false;
  }
  /// Flips these bits in a message of which `can_corrupt` is true.
  [[nodiscard]] virtual caf::mailbox_element_ptr corrupt(caf::mailbox_element_ptr message,
                                                         std::uint64_t /*bits*/) const {
    return message;
  }
};

}  // namespace troupe::chaos
