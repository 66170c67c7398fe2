#include "runtime/apps/discovery/cli/report/signal_report.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <cmath>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

std::string signal_range_text(const traffic_group& group, const signals::signal_layout& layout,
                              const signals::bit_signal& source) {
  double min = NAN;
  double max = NAN;
  for (const message& entry : group.messages) {
    if (!layout.carries(group.payload(entry), source)) continue;
    const double value = signals::read_value(group.payload(entry), source);
    min = std::fmin(min, value);
    max = std::fmax(max, value);
  }
  if (std::isnan(min)) return "no value";
  return concat({min == max ? "always" : short_number(min, 10), min == max ? " " : " to ",
                 short_number(max, 10), source.unit.empty() ? "" : " ", clean_text(source.unit)});
}

}  // namespace

std::string bit_span_text(const signals::bit_range& bits) {
  const std::string first = std::to_string(bits.first);
  return bits.length == 1 ? first
                          : concat({first, "-", std::to_string(bits.first + bits.length - 1)});
}

std::string signal_notation(const signals::bit_signal& source) {
  const std::string scale = parser::scale_text({.factor = source.factor, .bias = source.bias});
  const std::string integer =
      concat({source.is_signed ? "s" : "u", std::to_string(source.bits.length)});
  return concat({source.is_float ? "float" : integer,
                 source.bits.order == byte_order::big ? " be" : " le", scale.empty() ? "" : " ",
                 scale});
}

std::string signals_section(const traffic_group& group, const signals::stated_signals& stated,
                            const style& style) {
  constexpr std::size_t max_rows = 32;
  signals::stated_message known = signals::stated_for(stated, group);
  if (group.l4 != transport::can && !style.show_all && (stated.empty() || known.signals.empty()))
    return "";
  const signals::signal_layout layout = signals::find_signals(group, std::move(known.signals));
  if (layout.signals.empty()) return "";
  const std::size_t shown =
      style.show_all ? layout.signals.size() : std::min(layout.signals.size(), max_rows);
  table rows({{"bits", true},
              {"signal", false, true},
              {"read as"},
              {"in a DBC"},
              {"values", false, true}});
  for (const signals::bit_signal& source : std::span(layout.signals).first(shown))
    rows.add({{bit_span_text(source.bits)},
              {source.name, ink::strong},
              {signal_notation(source)},
              {concat({signals::bits_text(source), " ", signals::page_text(source)})},
              {signal_range_text(group, layout, source)}});
  const std::string remark = concat({known.name, known.name.empty() ? "" : ", ",
                                     "in the messages of ", counted(layout.size_bytes, "byte")});
  std::string text = heading("Signals", remark, style) + rows.text(style, 2);
  if (shown == layout.signals.size()) return text;
  return concat({text, "  and ", std::to_string(layout.signals.size() - shown),
                 " more; --full shows them\n"});
}

}  // namespace troupe::cli
