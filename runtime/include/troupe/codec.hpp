#pragma once

#include <troupe/service.hpp>

#include <concepts>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>

// Decides which types can be sent to other nodes, and how. This header does not need Protobuf itself.

namespace troupe {

template <class T>
concept protobuf_message = requires(T message, const std::string& bytes) {
  { message.SerializeAsString() } -> std::convertible_to<std::string>;
  message.ParseFromString(bytes);
  message.GetTypeName();
};

/// A type of the program that has the members `Message to_proto() const` and
/// `static T from_proto(const Message&)`. The latter may throw to reject a message.
template <class T>
concept protobuf_convertible = requires(const T& value) {
  { value.to_proto() } -> protobuf_message;
  { T::from_proto(value.to_proto()) } -> std::convertible_to<T>;
};

/// Other nodes can call a service if its request and its response are serializable.
template <class T>
concept serializable = protobuf_message<T> || protobuf_convertible<T> || std::same_as<T, success>;

/// A service can have a cache if equal requests can be recognised: numbers, enumerations, strings and
/// serializable types by their bytes, and others by a function `std::string cache_key(const T&)` in
/// their namespace. That function also overrides the bytes, and must be thread-safe.
template <class T>
concept has_cache_key = requires(const T& request) {
  { cache_key(request) } -> std::convertible_to<std::string>;
};
template <class T>
concept cacheable =
    has_cache_key<T> || serializable<T> || std::same_as<T, std::string> || std::is_integral_v<T> ||
    std::is_enum_v<T> || std::same_as<T, float> || std::same_as<T, double>;

namespace detail {

template <serializable T>
[[nodiscard]] std::string serialize(const T& value) {
  if constexpr (protobuf_message<T>) {
    return value.SerializeAsString();
  } else if constexpr (protobuf_convertible<T>) {
    return value.to_proto().SerializeAsString();
  } else {
    return {};
  }
}

/// Returns `nullopt` if the bytes are no such message.
template <serializable T>
[[nodiscard]] std::optional<T> deserialize(const std::string& bytes) {
  if constexpr (protobuf_message<T>) {
    T message;
    if (!message.ParseFromString(bytes)) return std::nullopt;
    return message;
  } else if constexpr (protobuf_convertible<T>) {
    const auto message = deserialize<decltype(std::declval<T>().to_proto())>(bytes);
    if (!message) return std::nullopt;
    return T::from_proto(*message);
  } else {
    return T{};
  }
}

template <cacheable T>
[[nodiscard]] std::string key_bytes_of(const T& request) {
  if constexpr (has_cache_key<T>) {
    return cache_key(request);
  } else if constexpr (serializable<T>) {
    return serialize(request);
  } else if constexpr (std::same_as<T, std::string>) {
    return request;
  } else {
    std::string bytes(sizeof request, '\0');
    std::memcpy(bytes.data(), &request, sizeof request);
    return bytes;
  }
}

/// The same for a type that is known only at run time.
struct codec {
  const std::type_info* type = nullptr;
  // The next three members are empty if the type is not serializable.
  std::string message_name = {};
  std::string (*encode)(const any_value&) = nullptr;
  any_value (*decode)(const std::string&) = nullptr;     // returns null if the bytes are invalid
  std::string (*key_bytes)(const any_value&) = nullptr;  // null unless the type is `cacheable`
  bool is_copyable = true;
  bool (*has_message)(const std::string& name) = nullptr;     // of a serializable `one_of`
  std::span<const std::string> (*message_names)() = nullptr;  // likewise
};

template <class T>
[[nodiscard]] codec codec_of() {
  codec out{.type = &typeid(T), .is_copyable = is_copyable<T>()};
  if constexpr (protobuf_message<T>) {
    out.message_name = T().GetTypeName();
  } else if constexpr (protobuf_convertible<T>) {
    out.message_name = decltype(std::declval<T>().to_proto())().GetTypeName();
  } else if constexpr (serializable<T>) {
    out.message_name = "google.protobuf.Empty";
  }
  if constexpr (serializable<T>) {
    out.encode = [](const any_value& value) {
      return serialize(*static_cast<const T*>(value.get()));
    };
    out.decode = [](const std::string& bytes) -> any_value {
      if constexpr (protobuf_message<T>) {
        auto message = std::make_shared<T>();
        return message->ParseFromString(bytes) ? std::move(message) : nullptr;
      } else {
        auto value = deserialize<T>(bytes);
        return value ? to_any(*std::move(value)) : nullptr;
      }
    };
  }
  if constexpr (serializable<T> && requires { T::is_troupe_one_of; }) {
    out.has_message = &T::has_message;
    out.message_names = &T::names;
  }
  if constexpr (cacheable<T>) {
    out.key_bytes = [](const any_value& value) {
      return key_bytes_of(*static_cast<const T*>(value.get()));
    };
  }
  return out;
}

struct service_codecs {
  codec request = {};
  codec response = {};

  [[nodiscard]] bool is_serializable() const noexcept {
    return request.encode != nullptr && response.encode != nullptr;
  }
  /// Caller and service must agree on this text: "shop.Order -> shop.Price".
  [[nodiscard]] std::string signature() const {
    return std::string(request.message_name).append(" -> ").append(response.message_name);
  }
};

template <class Service>
[[nodiscard]] service_codecs codecs_of() {
  return {codec_of<typename Service::request_type>(), codec_of<typename Service::response_type>()};
}

}  // namespace detail
}  // namespace troupe
