#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/signals/j1939.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"

namespace troupe::signals {
namespace {

bool is_multiplexer(const bit_signal& entry) { return entry.kind == signal_kind::multiplexer; }

/// The multiplexer is added first, since its pages need it.
void add_fitting(std::vector<bit_signal> candidates, std::uint32_t size_bytes,
                 stated_message& fitting) {
  std::ranges::stable_partition(candidates, is_multiplexer);
  for (const bit_signal& entry : candidates) {
    std::string reason;
    if (size_bytes == 0) {
      reason = "the messages have no fixed size of 1 to 64 bytes";
    } else if (entry.bits.end_byte() > size_bytes) {
      reason =
          concat({"it ends behind the ", std::to_string(size_bytes), " bytes of the messages"});
    } else if (entry.page && std::ranges::none_of(fitting.signals, is_multiplexer)) {
      reason = "it has a page, but no signal is the multiplexer (M)";
    } else {
      reason = fitting.add(entry).text;
    }
    if (!reason.empty()) fitting.left_out.push_back(concat({entry.name, ": ", reason}));
  }
}

}  // namespace

error stated_message::add(bit_signal stated) {
  constexpr std::size_t max_signals = 1024;
  const auto conflict = [](std::string_view reason, const bit_signal& other) {
    return error{errc::bad_input, concat({reason, other.name, " at ", bits_text(other)})};
  };
  for (const bit_signal& other : signals) {
    if (other == stated) return {};
    if (other.name == stated.name) return conflict("there is another ", other);
    if (collide(other, stated)) return conflict("it has bits in common with ", other);
    if (is_multiplexer(other) && is_multiplexer(stated))
      return conflict("the multiplexer is ", other);
  }
  if (signals.size() == max_signals)
    return {errc::too_large, "a message has at most 1024 stated signals"};
  signals.push_back(std::move(stated));
  return {};
}

stated_message stated_for(const stated_signals& stated, const traffic_group& group) {
  const std::uint32_t size = signal_message_size(group);
  stated_message fitting;
  if (const auto own = stated.find(tables::lower_case(composed(group.name))); own != stated.end()) {
    fitting = {.name = own->second.name, .left_out = own->second.left_out};
    add_fitting(own->second.signals, size, fitting);
  }
  if (const stated_message* same_pgn =
          fitting.name.empty() ? find_by_pgn(stated, group) : nullptr) {
    fitting.name = same_pgn->name;
    std::ranges::copy(same_pgn->left_out, std::back_inserter(fitting.left_out));
    add_fitting(same_pgn->signals, size, fitting);
  }
  const std::size_t own_left_out = fitting.left_out.size();
  if (const auto common = stated.find(""); common != stated.end())
    add_fitting(common->second.signals, size, fitting);
  // "type" is the name of the only type of a format.
  for (const field_hint& hint : group.hints)
    if (const auto number = signal_of(hint); number && (hint.type.empty() || hint.type == "type"))
      add_fitting({*number}, size, fitting);
  fitting.left_out.resize(own_left_out);
  return fitting;
}

std::vector<field_hint> field_hints_of(const std::vector<bit_signal>& stated) {
  std::vector<field_hint> hints;
  parser::unique_names names;
  for (const bit_signal& entry : stated)
    if (entry.bits.is_whole_bytes() && !entry.page && !is_multiplexer(entry) && entry.factor != 0)
      hints.push_back(
          {.name = names.take(entry.name),
           .offset = entry.bits.first_byte(),
           .width = entry.bits.length / 8,
           .kind = entry.is_float ? field_kind::real : field_kind::number,
           .order = entry.bits.order,
           .number = {.is_signed = entry.is_signed, .factor = entry.factor, .bias = entry.bias}});
  return hints;
}

std::optional<bit_signal> signal_of(const field_hint& hint) {
  if (!hint.inferred_name.empty() || hint.number.written != number_format::digits::binary ||
      hint.width > 8 || hint.offset + hint.width > max_message_bytes ||
      (hint.kind != field_kind::real && !parser::is_integer_kind(hint.kind)))
    return std::nullopt;
  return bit_signal{.name = hint.name,
                    .bits = {8 * hint.offset, 8 * hint.width, hint.order},
                    .is_signed = hint.number.is_signed,
                    .is_float = hint.kind == field_kind::real,
                    .factor = hint.number.factor,
                    .bias = hint.number.bias,
                    .is_stated = true};
}

}  // namespace troupe::signals
