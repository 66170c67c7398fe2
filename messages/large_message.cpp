#include "messages/large_message.hpp"

#include <troupe/service.hpp>

#include <cstddef>
#include <memory>
#include <utility>

namespace troupe::detail {
namespace {

/// The deleter of a marked message.
struct large_message {
  void operator()(const void* /*message*/) noexcept { content.reset(); }

  any_value content;
  std::size_t bytes = 0;
};

}  // namespace

any_value with_size(any_value&& message, std::size_t (*size)(const void*)) {
  constexpr std::size_t min_bytes = 1024;
  const void* const content = message.get();
  const std::size_t bytes = size != nullptr ? size(content) : 0;
  if (bytes < min_bytes) return std::move(message);
  return {content, large_message{std::move(message), bytes}};
}

std::size_t marked_size(const any_value& message) noexcept {
  const auto* const mark = std::get_deleter<large_message>(message);
  return mark != nullptr ? mark->bytes : 0;
}

}  // namespace troupe::detail
