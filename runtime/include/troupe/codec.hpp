#pragma once

#include <troupe/service.hpp>

#include <climits>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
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

namespace detail {
template <class T>
concept serializable_one_of = T::is_troupe_one_of && T::is_serializable;
}  // namespace detail

/// Other nodes can call a service if its request and its response are serializable.
template <class T>
concept serializable = protobuf_message<T> || protobuf_convertible<T> || std::same_as<T, success> ||
                       detail::serializable_one_of<T>;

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

/// Protobuf's compiler has written it.
template <class T>
concept uses_arrays = requires(T message, std::uint8_t* bytes) {
  message.ByteSizeLong();
  message.SerializeWithCachedSizesToArray(bytes);
  message.ParseFromArray(bytes, 0);
};

/// Writes the value behind what `out` has. Unless it is null, `append_size` gets the size first.
template <serializable T>
void append_bytes(const T& value, std::string& out,
                  void (*append_size)(std::size_t, std::string&) = nullptr) {
  if constexpr (uses_arrays<T>) {
    const std::size_t size = value.ByteSizeLong();
    if (size > INT_MAX) throw std::length_error("a Protobuf message has less than 2 GiB");
    if (append_size != nullptr) append_size(size, out);
    const std::size_t start = out.size();
    out.resize_and_overwrite(start + size, [&](char* bytes, std::size_t /*size*/) {
      value.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(bytes + start));
      return start + size;
    });
  } else if constexpr (protobuf_convertible<T> && !protobuf_message<T>) {
    append_bytes(value.to_proto(), out, append_size);
  } else if constexpr (!std::same_as<T, success>) {
    std::string bytes;
    if constexpr (protobuf_message<T>) {
      bytes = value.SerializeAsString();
    } else {
      value.append_to(append_size == nullptr ? out : bytes);
    }
    if (append_size != nullptr) append_size(bytes.size(), out);
    out += bytes;
  }
}

template <serializable T>
[[nodiscard]] std::string serialize(const T& value) {
  std::string bytes;
  append_bytes(value, bytes);
  return bytes;
}

template <protobuf_message T>
[[nodiscard]] bool parse_into(T& message, std::string_view bytes) {
  if constexpr (uses_arrays<T>) {
    return bytes.size() <= INT_MAX &&
           message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  } else {
    return message.ParseFromString(std::string(bytes));
  }
}

/// Returns `nullopt` if the bytes are no such message.
template <serializable T>
[[nodiscard]] std::optional<T> deserialize(std::string_view bytes) {
  if constexpr (protobuf_message<T>) {
    T message;
    if (!parse_into(message, bytes)) return std::nullopt;
    return message;
  } else if constexpr (protobuf_convertible<T>) {
    const auto message = deserialize<decltype(std::declval<T>().to_proto())>(bytes);
    if (!message) return std::nullopt;
    return T::from_proto(*message);
  } else if constexpr (serializable_one_of<T>) {
    const std::shared_ptr<T> value = T::decode(bytes);
    return value ? std::optional<T>(std::move(*value)) : std::nullopt;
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
  // The next four members are empty if the type is not serializable.
  std::string message_name = {};
  std::string (*encode)(const any_value&) = nullptr;
  void (*append)(const void* value, std::string& out) = nullptr;
  any_value (*decode)(std::string_view) = nullptr;       // returns null if the bytes are invalid
  std::string (*key_bytes)(const any_value&) = nullptr;  // null unless the type is `cacheable`
  bool is_copyable = true;
  bool (*has_message)(const std::string& name) = nullptr;     // of a serializable `one_of`
  std::span<const std::string> (*message_names)() = nullptr;  // likewise
  std::size_t (*size)(const void* value) = nullptr;           // `held_bytes`, if it is serializable
};

template <class T>
[[nodiscard]] codec codec_of() {
  codec out{.type = &typeid(T), .is_copyable = is_copyable<T>()};
  if constexpr (protobuf_message<T>) {
    out.message_name = T().GetTypeName();
  } else if constexpr (protobuf_convertible<T>) {
    out.message_name = decltype(std::declval<T>().to_proto())().GetTypeName();
  } else if constexpr (serializable<T>) {
    out.message_name = serializable_one_of<T> ? "google.protobuf.Any" : "google.protobuf.Empty";
  }
  if constexpr (serializable<T>) {
    out.encode = [](const any_value& value) {
      return serialize(*static_cast<const T*>(value.get()));
    };
    out.append = [](const void* value, std::string& bytes) {
      append_bytes(*static_cast<const T*>(value), bytes);
    };
    out.decode = [](std::string_view bytes) -> any_value {
      if constexpr (protobuf_message<T>) {
        auto message = make_transient<T>();
        return parse_into(*message, bytes) ? std::move(message) : nullptr;
      } else if constexpr (serializable_one_of<T>) {
        return T::decode(bytes);
      } else {
        auto value = deserialize<T>(bytes);
        return value ? to_any(*std::move(value)) : nullptr;
      }
    };
  }
  if constexpr (serializable<T> && has_known_size<T>)
    out.size = [](const void* value) { return held_bytes(*static_cast<const T*>(value)); };
  if constexpr (serializable_one_of<T>) {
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
