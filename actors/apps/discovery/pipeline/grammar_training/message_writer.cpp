#include "actors/apps/discovery/pipeline/grammar_training/message_writer.hpp"

#include <algorithm>
#include <bit>
#include <cctype>
#include <cmath>

namespace troupe::made_up {

std::size_t chooser::zipf(std::size_t count, double exponent) {
  while (true) {
    const auto index = below(count);
    if (chance(std::pow(static_cast<double>(index + 1), -exponent))) return index;
  }
}

std::uint32_t chooser::small(double max) {
  return static_cast<std::uint32_t>(std::pow(std::min(max, 4e9) + 1, uniform()));
}

std::vector<std::uint32_t> chooser::clustered_numbers(std::size_t count) {
  const auto upper_bytes = several(small(4), [&] {
    return chance(0.5) ? small(255) - 1 : static_cast<std::uint32_t>(below(256));
  });
  return several(count, [&] {
    const auto upper = pick(upper_bytes);
    return 256 * upper + small(256) - 1;
  });
}

std::string chooser::bytes(std::size_t count) {
  std::string out(count, '\0');
  for (auto& byte : out) byte = static_cast<char>(below(256));
  return out;
}

std::string chooser::name(std::size_t max_size) {
  const auto word = [&] {
    return pick({"main",  "status", "user",  "admin",  "server",  "device",  "node",   "value",
                 "temp",  "load",   "alpha", "report", "default", "pump",    "valve",  "sensor",
                 "home",  "data",   "root",  "name",   "test",    "public",  "north",  "line",
                 "unit",  "group",  "event", "system", "backup",  "channel", "config", "update",
                 "index", "local",  "host",  "id",     "session", "com"});
  };
  std::string text = word();
  while (chance(0.45)) text.append(pick({"-", "_", ".", "/", " ", ""})).append(word());
  if (chance(0.4)) text += std::to_string(small(1e5));
  const auto capitals = chance(0.7) ? 0 : pick<std::size_t>({1, text.size()});
  for (auto& character : std::span(text).first(capitals))
    character = static_cast<char>(std::toupper(character));
  return text.substr(0, max_size);
}

void message_writer::put(std::string_view raw, std::string type) {
  if (raw.empty()) return;
  fields.push_back({.offset = static_cast<std::uint32_t>(bytes.size()),
                    .size = static_cast<std::uint32_t>(raw.size()),
                    .name = {},
                    .type = std::move(type)});
  bytes += raw;
}

std::size_t message_writer::number(std::uint64_t value, std::uint32_t width, std::string type) {
  put(std::string(width, '\0'), std::move(type));
  fill(fields.size() - 1, value, order);
  return fields.size() - 1;
}

void message_writer::real(double value, std::uint32_t width) {
  number(width == 8 ? std::bit_cast<std::uint64_t>(value)
                    : std::bit_cast<std::uint32_t>(static_cast<float>(value)),
         width, "float");
}

void message_writer::fill(std::size_t field_index, std::uint64_t value, byte_order field_order) {
  auto& label = fields[field_index];
  if (label.size > 1) label.order = field_order;
  for (std::uint32_t i = 0; i < label.size; ++i, value >>= 8U)
    bytes[label.offset + (field_order == byte_order::little ? i : label.size - 1 - i)] =
        static_cast<char>(value);
}

writer in_sequence(std::vector<writer> parts) {
  return [parts = std::move(parts)](message_writer& out) {
    for (const auto& part : parts) part(out);
  };
}

writer constant_number(std::uint64_t value, std::uint32_t width, std::string type) {
  return [value, width, type = std::move(type)](message_writer& out) {
    out.number(value, width, type);
  };
}

writer constant_bytes(std::string bytes, std::string type) {
  return [bytes = std::move(bytes), type = std::move(type)](message_writer& out) {
    out.put(bytes, type);
  };
}

}  // namespace troupe::made_up
