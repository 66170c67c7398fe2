#include "actors/modules/tracing/waterfall.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "messages/failure_text.hpp"

namespace troupe::tracing {
namespace {

constexpr std::size_t bar_columns = 30;
constexpr std::size_t max_title_columns = 48;
constexpr std::size_t max_indent = 12;

std::size_t columns_of(std::string_view text) {
  const auto begins_character = [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U;
  };
  return static_cast<std::size_t>(std::ranges::count_if(text, begins_character));
}

std::string padding(std::string_view text, std::size_t columns) {
  std::string spaces(columns - std::min(columns, columns_of(text)), ' ');
  return spaces;
}

std::string bar_of(const tree_span& shown, duration start, duration end) {
  const auto column = [&](duration time) {
    const double part =
        in_milliseconds(time - start) / std::max(1e-6, in_milliseconds(end - start));
    return std::min(bar_columns, static_cast<std::size_t>(std::lround(part * bar_columns)));
  };
  const std::size_t first = std::min(bar_columns - 1, column(shown.data.start));
  const std::size_t length = std::max(first + 1, column(shown.data.end)) - first;
  const char mark = shown.critical > duration{0} ? '#' : '=';
  return std::string(bar_columns, ' ')
      .replace(first, length, length, shown.data.has_failed() ? 'x' : mark);
}

std::string event_note(const span_event& event) {
  if (event.name == breaker_event) return "breaker open";
  const auto* detail =
      event.attributes.empty() ? nullptr : std::get_if<std::string>(&event.attributes[0].value);
  if (event.name == rejection_event)
    return detail != nullptr ? concat({"rejected by ", *detail}) : "rejected";
  return event.name;
}

void note_events(const span_details& details, std::vector<std::string>& notes) {
  for (const span_event& event : details.events) {
    if (event.name != failure_event) notes.push_back(event_note(event));
  }
}

void note_location(const tree_span& shown, const tree_span& outer,
                   std::vector<std::string>& notes) {
  const bool is_new_service = shown.service != outer.service;
  const bool names_node =
      !shown.node.empty() && shown.node != outer.node && shown.data.source->role != span_role::hop;
  const bool is_named =
      shown.service == shown.data.name() || (names_node && shown.service == shown.node);
  if (is_new_service && !is_named) notes.emplace_back(shown.service);
  if (names_node) notes.push_back(concat({"on ", shown.node}));
  if (!shown.version.empty() && (is_new_service || shown.version != outer.version))
    notes.push_back(concat({"version ", shown.version}));
}

std::string heading_of(const trace_tree& tree) {
  std::string out =
      concat({"trace ", to_string(tree.root().trace), ": ", time_text(tree.root().elapsed()), ", ",
              count_text(static_cast<double>(tree.spans.size())),
              tree.spans.size() == 1 ? " span" : " spans"});
  if (tree.weight > 1.01) out += concat({", one of about ", count_text(tree.weight)});
  if (tree.clock_shift >= std::chrono::milliseconds(10))
    out += concat({"; clocks differ by ", time_text(tree.clock_shift), ", which is corrected"});
  return out.append("\n");
}

}  // namespace

std::string time_text(duration time) {
  const double ms = in_milliseconds(time);
  if (ms >= 99'950) return concat({fixed_number(ms / 1000, 0), " s"});
  if (ms >= 999.5) return concat({short_number(ms / 1000), " s"});
  return ms >= 0.9995 || ms == 0 ? concat({short_number(ms), " ms"})
                                 : concat({short_number(ms * 1000), " us"});
}

std::string count_text(double count) {
  std::string digits = fixed_number(count, 0);
  for (std::size_t end = digits.size(); end > 3; end -= 3) digits.insert(end - 3, 1, ',');
  return digits;
}

std::string title_of(const tree_span& shown) {
  const span& data = shown.data;
  if (data.source->role == span_role::hop)
    return concat({data.is_hedge ? "hedge to " : "to ", data.source->peer});
  if (data.source->role != span_role::attempt) return data.name();
  return data.is_hedge ? "hedge" : concat({"attempt ", std::to_string(data.attempt)});
}

std::string notes_of(const trace_tree& tree, std::size_t index) {
  const tree_span& shown = tree.spans[index];
  const span& data = shown.data;
  const tree_span outer = shown.parent == tree_span::none ? tree_span{} : tree.spans[shown.parent];
  std::vector<std::string> notes;
  if (data.code != errc::none) notes.emplace_back(data.error_type());
  if (data.details) note_events(*data.details, notes);
  if (data.queued > data.elapsed() / 20 && data.queued >= std::chrono::microseconds(100))
    notes.push_back(concat({"queue ", time_text(data.queued)}));
  for (const auto& [key, value] : data.source->attributes) {
    if (key == "troupe.cache.hit") notes.emplace_back(value == span_value(true) ? "hit" : "miss");
  }
  note_location(shown, outer, notes);
  if (shown.is_orphan) notes.emplace_back("its parent is missing");
  return join(notes, ", ");
}

std::string waterfall_text(const trace_tree& tree) {
  const auto shown = std::span(tree.spans).first(std::min(tree.spans.size(), max_shown_spans));
  duration start = tree.root().start;
  duration end = tree.root().end;
  std::vector<std::string> titles;
  std::size_t width = 0;
  for (const tree_span& each : shown) {
    start = std::min(start, each.data.start);
    end = std::max(end, each.data.end);
    titles.push_back(
        concat({std::string(2 * std::min(each.depth, max_indent), ' '), title_of(each)}));
    width = std::max(width, std::min(max_title_columns, columns_of(titles.back())));
  }
  std::string out = heading_of(tree);
  for (std::size_t index = 0; index < shown.size(); ++index) {
    const std::string time = time_text(shown[index].data.elapsed());
    const std::string notes = notes_of(tree, index);
    out += concat({titles[index], padding(titles[index], width + 1), padding(time, 8), time, " |",
                   bar_of(shown[index], start, end), notes.empty() ? "|" : "| ", notes, "\n"});
  }
  if (shown.size() < tree.spans.size())
    out += concat({"and ", count_text(static_cast<double>(tree.spans.size() - shown.size())),
                   " more spans\n"});
  return out.append("# its own time is on the critical path, = it is not, x it has failed\n");
}

}  // namespace troupe::tracing
