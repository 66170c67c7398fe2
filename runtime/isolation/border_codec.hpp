#pragma once

#include <troupe/codec.hpp>
#include <troupe/handler.hpp>

#include <memory>
#include <string_view>

namespace troupe::isolation {

/// The codecs with which values cross the border of a process: those of the service, and also ones for
/// strings and numbers. For other types the result is not `is_serializable`.
[[nodiscard]] detail::service_codecs border_codecs(const detail::service_codecs& codecs);

/// `bad_input` if the bytes are no such value, also if its `from_proto` throws.
[[nodiscard]] detail::any_result decode(const detail::codec& type, std::string_view bytes);
/// `too_large` beyond `max_bytes`, and `bad_input` if its `to_proto` throws.
[[nodiscard]] result<std::string> encode(const detail::codec& type, const detail::any_value& value,
                                         std::size_t max_bytes);

/// For simulations: the worker stays in this process, but sees and gives only what would cross the border.
[[nodiscard]] std::unique_ptr<detail::any_worker> behind_codecs(
    std::unique_ptr<detail::any_worker> worker, const detail::service_codecs& codecs,
    std::size_t max_bytes);

}  // namespace troupe::isolation
