#include "actors/apps/discovery/pipeline/signals/bit_signal.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bit>

namespace troupe::signals {

bit_set bits_of(const bit_range& range) {
  bit_set bits;
  for (std::uint32_t i = 0; i < range.length; ++i)
    bits.set(bit_number(range.first + i, range.order));
  return bits;
}

std::uint64_t read_bits(payload message, const bit_range& range) {
  std::uint64_t value = 0;
  for (std::uint32_t done = 0; done < range.length;) {
    const std::uint32_t skipped = (range.first + done) % 8;
    const std::uint32_t count = std::min(8 - skipped, range.length - done);
    const std::uint64_t byte = message[(range.first + done) / 8];
    const std::uint64_t mask = (1U << count) - 1;
    value = range.order == byte_order::big
                ? (value << count) | ((byte >> (8 - skipped - count)) & mask)
                : value | (((byte >> skipped) & mask) << done);
    done += count;
  }
  return value;
}

std::string_view to_string(signal_kind kind) {
  constexpr std::array names{"number", "flag", "counter", "checksum", "multiplexer"};
  return names.at(static_cast<std::size_t>(kind));
}

double read_value(payload message, const bit_signal& source) {
  const std::uint64_t raw = read_bits(message, source.bits);
  auto value = static_cast<double>(raw);
  if (source.is_float) {
    value = source.bits.length == 64
                ? std::bit_cast<double>(raw)
                : static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(raw)));
  } else if (source.is_signed) {
    value = static_cast<double>(sign_extended(raw, source.bits.length));
  }
  return value * source.factor + source.bias;
}

std::string bits_text(const bit_signal& source) {
  const bit_range& bits = source.bits;
  return concat({std::to_string(bit_number(bits.first, bits.order)), "|",
                 std::to_string(bits.length), bits.order == byte_order::big ? "@0" : "@1",
                 source.is_signed ? "-" : "+"});
}

std::string page_text(const bit_signal& source) {
  if (source.kind == signal_kind::multiplexer) return "M";
  return source.page ? concat({"m", std::to_string(*source.page)}) : "";
}

std::optional<bit_signal> parse_position(std::string_view bits, std::string_view page) {
  const std::size_t bar = bits.find('|');
  const std::size_t mark = bits.find('@');
  if (mark == std::string_view::npos || bar > mark) return std::nullopt;
  const auto start = parse_number<std::uint16_t>(bits.substr(0, bar));
  const auto length = parse_number<std::uint16_t>(bits.substr(bar + 1, mark - bar - 1));
  const std::string_view form = bits.substr(mark + 1);
  if (!start || !length || *length == 0 || *length > 64 ||
      (form != "0+" && form != "0-" && form != "1+" && form != "1-"))
    return std::nullopt;
  const byte_order order = form[0] == '0' ? byte_order::big : byte_order::little;
  bit_signal parsed{.bits = {bit_number(*start, order), *length, order},
                    .is_signed = form[1] == '-',
                    .kind = *length == 1 ? signal_kind::flag : signal_kind::number,
                    .is_stated = true};
  if (page == "M") parsed.kind = signal_kind::multiplexer;
  if (page.starts_with('m')) parsed.page = parse_number<std::uint32_t>(page.substr(1));
  if (parsed.bits.end_byte() > max_message_bytes || page.empty() != page_text(parsed).empty())
    return std::nullopt;
  return parsed;
}

bool collide(const bit_signal& left, const bit_signal& right) {
  return (!left.page || !right.page || left.page == right.page) &&
         (bits_of(left.bits) & bits_of(right.bits)).any();
}

const bit_signal* signal_layout::multiplexer() const {
  const auto found = std::ranges::find(signals, signal_kind::multiplexer, &bit_signal::kind);
  return found == signals.end() ? nullptr : &*found;
}

bool signal_layout::carries(payload message, const bit_signal& source) const {
  if (message.size() != size_bytes) return false;
  if (!source.page) return true;
  const bit_signal* selector = multiplexer();
  return selector != nullptr && read_bits(message, selector->bits) == *source.page;
}

}  // namespace troupe::signals
