#include "messages/failure_text.hpp"

#include <troupe/support/clean_lines.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::tracing {
namespace {

constexpr std::string_view omission = " [...] ";
constexpr std::size_t head_bytes = max_failure_bytes / 4;
constexpr std::size_t tail_bytes = max_failure_bytes - head_bytes - omission.size();

bool continues_character(char byte) { return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80U; }

std::string without_middle(std::string_view text) {
  std::string_view head = text.substr(0, head_bytes);
  while (!head.empty() && continues_character(text[head.size()])) head.remove_suffix(1);
  std::string_view tail = text.substr(text.size() - tail_bytes);
  while (!tail.empty() && continues_character(tail.front())) tail.remove_prefix(1);
  return concat({head, omission, tail});
}

}  // namespace

span_event make_failure_event(std::string_view marked) {
  const std::string text = unmarked(marked);  // The whole event is private.
  std::string clean =
      text.size() > max_failure_bytes ? clean_lines(without_middle(text)) : clean_lines(text);
  return {.name = std::string(failure_event), .attributes = {{"text", std::move(clean)}}};
}

void add_event(span& target, span_event event) {
  span_details details = target.details ? *target.details : span_details{};
  details.events.push_back(std::move(event));
  target.details = std::make_shared<const span_details>(std::move(details));
}

std::string_view failure_text_of(const span& source) {
  if (!source.details) return {};
  const auto event = std::ranges::find(source.details->events, failure_event, &span_event::name);
  if (event == source.details->events.end() || event->attributes.empty()) return {};
  const auto* const text = std::get_if<std::string>(&event->attributes.front().value);
  return text != nullptr ? std::string_view(*text) : std::string_view();
}

void remove_failure_text(span& target) {
  if (!target.has_event(failure_event)) return;
  span_details details = *target.details;
  std::erase_if(details.events, [](const span_event& each) { return each.name == failure_event; });
  target.details = std::make_shared<const span_details>(std::move(details));
}

}  // namespace troupe::tracing
