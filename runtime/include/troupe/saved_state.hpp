#pragma once

#include <troupe/codec.hpp>

#include <string>
#include <utility>

// How <troupe/keyed.hpp> writes and checks the state of a key. docs/guides/state-schemas.md is the guide.

namespace google::protobuf {
class MessageLite;  // NOLINT(readability-identifier-naming): the name is Protobuf's
}  // namespace google::protobuf

namespace troupe::detail {

/// Equal messages give equal bytes, also if they have maps.
[[nodiscard]] std::string serialize_in_order(const google::protobuf::MessageLite& message);

/// Throws std::runtime_error if the type of `prototype` has a field of `bytes` with another wire type.
/// Protobuf itself would take that field for an unknown one, and leave its own at the default.
void check_wire_types_for(const google::protobuf::MessageLite& prototype, const std::string& bytes);

template <class T>
concept generated_message = requires(const T* message) {
  static_cast<const google::protobuf::MessageLite*>(message);
};

template <serializable State>
[[nodiscard]] std::string serialize_state(const State& state) {
  if constexpr (generated_message<State>) {
    return serialize_in_order(state);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    return serialize_state(state.to_proto());
  } else {
    return serialize(state);
  }
}

template <serializable State>
void check_wire_types([[maybe_unused]] const std::string& bytes) {
  if constexpr (generated_message<State>) {
    check_wire_types_for(State(), bytes);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    check_wire_types<decltype(std::declval<State>().to_proto())>(bytes);
  }
}

}  // namespace troupe::detail
