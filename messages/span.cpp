#include "messages/span.hpp"

#include <troupe/support/clean_text.hpp>

#include <algorithm>

namespace troupe::tracing {
namespace {

std::size_t bytes_of(const attribute_list& attributes) noexcept {
  std::size_t total = attributes.capacity() * sizeof(attribute);
  for (const auto& [key, value] : attributes) {
    const auto* text = std::get_if<std::string>(&value);
    total += key.size() + (text != nullptr ? text->size() : 0);
  }
  return total;
}

}  // namespace

bool span::has_event(std::string_view event_name) const noexcept {
  return details && std::ranges::count(details->events, event_name, &span_event::name) > 0;
}

std::size_t span::bytes() const noexcept {
  if (!details) return sizeof(span);
  constexpr std::size_t allocations = 64;
  std::size_t total = sizeof(span) + sizeof(span_details) + allocations + details->name.size() +
                      details->trace_state.size() + bytes_of(details->attributes) +
                      details->events.capacity() * sizeof(span_event);
  for (const span_event& event : details->events)
    total += event.name.size() + bytes_of(event.attributes);
  return total;
}

std::string span_text(std::string_view raw) {
  std::string text = clean_text(raw.substr(0, 2 * trace_span::max_text_bytes));
  if (text.size() <= trace_span::max_text_bytes) return text;
  std::size_t size = trace_span::max_text_bytes;
  while ((static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80U) --size;  // within a character
  return text.substr(0, size);
}

}  // namespace troupe::tracing
