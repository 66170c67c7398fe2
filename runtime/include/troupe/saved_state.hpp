#pragma once

#include <troupe/codec.hpp>

#include <optional>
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

/// A release that sets a member of a `oneof` keeps a member that it does not know, and writes that behind its own.
/// Returns the bytes without such replaced members, or `nullopt` if they have none.
[[nodiscard]] std::optional<std::string> without_replaced_members_for(
    const google::protobuf::MessageLite& prototype, const std::string& bytes);

/// Whether each field of `stored` is also in `saved`, at least as often and with any value.
[[nodiscard]] bool keeps_fields_for(const google::protobuf::MessageLite& prototype,
                                    const std::string& stored, const std::string& saved);

/// A *foreign* field is one of another release: its message neither knows nor reserves its number.
[[nodiscard]] bool has_foreign_fields_for(const google::protobuf::MessageLite& prototype,
                                          const std::string& bytes);

/// Adds to `saved` the foreign fields of `stored` that it lacks. That includes those of each nested message that is in both:
/// as a singular field, under the same key of a map, or unchanged in a list.
void carry_foreign_fields_for(const google::protobuf::MessageLite& prototype,
                              const std::string& stored, std::string& saved);

template <class T>
concept generated_message =
    requires(const T* message) { static_cast<const google::protobuf::MessageLite*>(message); };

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

template <serializable State>
[[nodiscard]] std::optional<std::string> without_replaced_members(
    [[maybe_unused]] const std::string& bytes) {
  if constexpr (generated_message<State>) {
    return without_replaced_members_for(State(), bytes);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    return without_replaced_members<decltype(std::declval<State>().to_proto())>(bytes);
  } else {
    return std::nullopt;
  }
}

template <serializable State>
[[nodiscard]] bool has_foreign_fields([[maybe_unused]] const std::string& bytes) {
  if constexpr (generated_message<State>) {
    return has_foreign_fields_for(State(), bytes);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    return has_foreign_fields<decltype(std::declval<State>().to_proto())>(bytes);
  } else {
    return false;
  }
}

template <serializable State>
void carry_foreign_fields([[maybe_unused]] const std::string& stored,
                          [[maybe_unused]] std::string& saved) {
  if constexpr (generated_message<State>) {
    carry_foreign_fields_for(State(), stored, saved);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    carry_foreign_fields<decltype(std::declval<State>().to_proto())>(stored, saved);
  }
}

/// Of a format that is not Protobuf's, only the size is known.
template <serializable State>
[[nodiscard]] bool keeps_fields(const std::string& stored, const std::string& saved) {
  if constexpr (generated_message<State>) {
    return keeps_fields_for(State(), stored, saved);
  } else if constexpr (!protobuf_message<State> && protobuf_convertible<State>) {
    return keeps_fields<decltype(std::declval<State>().to_proto())>(stored, saved);
  } else {
    return saved.size() >= stored.size();
  }
}

}  // namespace troupe::detail
