#include "actors/apps/discovery/pipeline/grammar_training/made_up_fields.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::made_up {

namespace {

using namespace std::string_literals;

double largest(std::uint32_t width) { return std::pow(256.0, std::min(width, 4U)) - 1; }

/// Returns a version, a code, a timer or a limit, as people choose them.
std::uint64_t chosen_value(chooser& random, std::uint32_t width) {
  if (width > 1 && random.chance(0.1)) {
    // The bytes of a version or a code are often chosen one by one.
    std::uint64_t value = 0;
    for (std::uint32_t i = 0; i < std::min(width, 4U); ++i)
      value = value << 8U | random.pick({0U, 1U, random.small(8), random.small(8), 0x80U,
                                         1U << random.below(8), random.small(255)});
    return value;
  }
  if (random.chance(width == 1 ? 0.75 : 0.55))
    return random.small(std::min(largest(width), random.pick({4.0, 12.0, 40.0, 300.0})));
  if (random.chance(width == 1 ? 0.3 : 0.5))
    return random.chance(width == 1 ? 0.5 : 0.15) ? ~std::uint64_t{0} : random();
  if (random.chance(0.35)) return std::uint64_t{1} << random.below(std::min(8 * width, 21U));
  const auto round = random.pick({1U, 1U, 2U, 3U, 5U, 6U, 12U, 15U, 18U, 36U});
  return round * to_unsigned(std::pow(
                     10, random.between(1, static_cast<int>(std::min(width + width / 2, 5U)))));
}

writer zero_field(chooser&, std::uint32_t width) { return constant_number(0, width); }
writer constant_field(chooser& random, std::uint32_t width) {
  return constant_number(chosen_value(random, width), width);
}

writer enumeration_field(chooser& random, std::uint32_t width) {
  if (width > 1 && random.chance(0.3))
    return [width, values = random.clustered_numbers(1 + random.small(16))](message_writer& out) {
      out.number(values[out.random.zipf(values.size(), 0.7)], width, "enum");
    };
  const auto values = several(1 + random.small(6), [&] {
    return random.chance(0.15) ? 0 : chosen_value(random, std::min(width, 2U));
  });
  return [=](message_writer& out) {
    out.number(values[out.random.zipf(values.size(), 1.5)], width, "enum");
  };
}

writer flags_field(chooser& random, std::uint32_t width) {
  const auto bits = several(random.small(5), [&] {
    return std::uint64_t{1} << random.below(random.chance(0.4) ? 4 : 8 * width);
  });
  const auto always = random.chance(0.4) ? std::uint64_t{1} << random.below(8UL * width) : 0;
  return [=, chance = random.pick({0.05, 0.2, 0.5, 1.0})](message_writer& out) {
    auto value = always;
    for (const auto bit : bits) value |= out.random.chance(chance) ? bit : 0;
    out.number(value, width, "flags");
  };
}

writer request_id_field(chooser& random, std::uint32_t width) {
  const auto key = random();
  const auto form = random.below(3);  // random, counted from anywhere, counted from 1
  return [=](message_writer& out) {
    const auto count = to_unsigned(out.state(key, 0) += out.is_answer ? 0 : 1);
    out.number(
        form == 0 ? out.per_sender(key + count) : count + (form == 1 ? out.per_sender(key) : 0),
        width, form == 0 ? "id" : "sequence");
  };
}

writer counter_field(chooser& random, std::uint32_t width) {
  const auto key = random();
  const auto step = random.pick({1, 1, 1, 1, 2, 160, 1000});
  const auto start_mask = random.pick<std::uint64_t>({0, 0, 0xfff, 0xffffffff});
  return [=](message_writer& out) {
    const auto own_key = key + (out.is_answer ? 1 : 0);
    const auto count = out.state(own_key, -1) += step < 100 ? step : out.random.between(1, step);
    out.number(to_unsigned(count) + (out.per_sender(own_key) & start_mask), width,
               step < 100 ? "sequence" : "uint");
  };
}

writer measurement_field(chooser& random, std::uint32_t width) {
  const auto key = random();
  const double mean = random.small(std::min(largest(width), 1e5));
  const auto spread = mean * random.pick({0.003, 0.02, 0.1, 0.4}) + 0.6;
  return [=, is_signed = random.chance(0.2)](message_writer& out) {
    auto& deviation = out.state(key, out.random.normal() * spread);
    deviation = 0.95 * deviation + out.random.normal() * spread / 4;
    out.number(to_unsigned(is_signed ? deviation : std::abs(mean + deviation)), width, "uint");
  };
}

writer magnitude_field(chooser& random, std::uint32_t width) {
  return [width, max = std::min(largest(width), random.pick({10.0, 300.0, 5e3, 7e4, 1e7}))](
             message_writer& out) { out.number(out.random.small(max) - 1, width, "uint"); };
}

writer noise_field(chooser&, std::uint32_t width) {
  return [=](message_writer& out) { out.number(out.random(), width, "checksum"); };
}

writer session_field(chooser& random, std::uint32_t width) {
  const auto key = random();
  const bool is_random = random.chance(width > 1 ? 0.5 : 0.1);
  const auto values = several(1 + random.small(10),
                              [&] { return is_random ? random() : chosen_value(random, width); });
  const bool by_record = random.chance(0.35);
  return [=, by_side = random.chance(0.4)](message_writer& out) {
    const auto own_key =
        key + (by_side && out.is_answer ? 1 : 0) + (by_record ? 2 * out.record : 0);
    out.number(values[out.per_sender(own_key) % values.size()], width, is_random ? "id" : "uint");
  };
}

writer side_field(chooser& random, std::uint32_t width) {
  const auto values =
      several(2, [&] { return random.chance(0.3) ? 0 : chosen_value(random, width); });
  return [=](message_writer& out) { out.number(values[out.is_answer ? 1 : 0], width, "uint"); };
}

writer rare_field(chooser& random, std::uint32_t width) {
  const auto value = random.small(largest(width));
  return [=, chance = random.pick({0.02, 0.1, 0.3})](message_writer& out) {
    out.number(out.random.chance(chance) ? value : 0, width, "uint");
  };
}

writer plain_number(habits& style, std::uint32_t width) {
  auto& random = style.random;
  if (random.chance(style.constant_ratio))
    return random.chance(0.45) ? zero_field(random, width) : constant_field(random, width);
  const bool is_wide = width > 2;
  const auto make =
      random.weighted<writer (*)(chooser&, std::uint32_t)>({{is_wide ? 6 : 16, enumeration_field},
                                                            {is_wide ? 3 : 10, flags_field},
                                                            {6, request_id_field},
                                                            {7, counter_field},
                                                            {7, measurement_field},
                                                            {is_wide ? 14 : 8, magnitude_field},
                                                            {width > 1 ? 5 : 1, noise_field},
                                                            {16, session_field},
                                                            {5, rare_field},
                                                            {5, side_field}});
  return make(random, width);
}

writer clock_field(habits& style) {
  auto& random = style.random;
  const auto width = random.pick({4U, 4U, 8U});
  const auto [epoch, rate] =
      width == 4
          ? random.pick<std::pair<double, double>>(
                {{0, 1}, {0, 1}, {2208988800, 1}, {0, 1000}, {0, 100}})
          : random.pick<std::pair<double, double>>(
                {{2208988800, 0x1p32}, {11644473600, 1e7}, {0, 1e6}, {0, 1e3}, {0, 1e9}, {0, 1}});
  const auto start = rate > 1 && rate < 1e4 && random.chance(0.6)
                         ? random.small(5e6)
                         : epoch + 1e9 + random.uniform() * 8e8;
  return [=, rate = rate, zero_chance = random.pick({0.0, 0.0, 0.3})](message_writer& out) {
    const auto ticks = static_cast<std::uint64_t>((start + out.from.seconds) * rate) +
                       (rate > 1e6 ? out.random.below(4096) : 0);
    out.number(out.random.chance(zero_chance) ? 0 : ticks, width, "timestamp");
  };
}

std::string ipv4_address(chooser& random, std::string address) {
  if (random.chance(0.12))
    return random.pick({"\xff\xff\xff\0"s, "\xff\xff\xff\xfc"s, "\0\0\0\0"s, "\xe0\0\0\x16"s,
                        std::string(4, static_cast<char>(random.small(9)))});
  while (address.size() < 4)
    address += static_cast<char>(address.empty() || random.chance(0.3) ? random.below(224)
                                                                       : random.small(60) - 1);
  return address;
}

std::vector<std::string> address_set(chooser& random) {
  const auto count = 1 + random.small(12);
  if (random.chance(0.5)) {
    const auto prefix =
        random.pick({"\xc0\xa8\x01"s, "\xc0\xa8"s, "\x0a\0"s, "\x0a"s, "\xac\x10"s, ""s});
    return several(count, [&] { return ipv4_address(random, prefix); });
  }
  if (random.chance(0.55)) {
    const auto vendor =
        random.pick({random.bytes(3), '\0' + random.bytes(2), '\0' + random.bytes(2), "\0"s});
    return several(count, [&] {
      return random.chance(0.1) ? std::string(6, random.pick({'\0', '\xff'}))
                                : vendor + random.bytes(6 - vendor.size());
    });
  }
  auto prefix = random.pick({"\xfe\x80"s, "\x20\x01" + random.bytes(4), ""s, ""s});
  if (!prefix.empty()) prefix.resize(random.pick({8U, 15U}));
  return several(count, [&] { return prefix + random.bytes(16 - prefix.size()); });
}

writer address_field(habits& style) {
  auto hosts = style.random.pick(style.addresses);
  if (style.random.chance(0.25)) hosts = {style.random.pick(hosts)};
  const auto key = style.random();
  return [=, is_own = style.random.chance(0.65)](message_writer& out) {
    out.put(
        hosts[(is_own ? out.per_sender(key + (out.is_answer ? 1 : 0)) + out.record : out.random()) %
              hosts.size()],
        "address");
  };
}

writer float_field(habits& style) {
  const auto mean = style.random.pick({0.0, 1.0, 20.0, 50.0, 230.0, 1e3, 1e5});
  const auto spread = std::max(0.1, mean) * style.random.pick({0.001, 0.02, 0.3});
  return [=, width = style.random.pick({4U, 4U, 8U})](message_writer& out) {
    out.real(out.random.chance(0.07) ? 0 : mean + spread * out.random.normal(), width);
  };
}

writer hash_field(habits& style) {
  const auto key = style.random();
  const auto width = style.random.pick({8U, 8U, 8U, 12U, 16U, 16U, 16U, 20U, 32U});
  return [=, is_fresh = style.random.chance(0.5)](message_writer& out) {
    out.put(chooser(is_fresh ? out.random() : out.per_sender(key)).bytes(width), "bytes");
  };
}

writer name_field(habits& style) {
  const auto width = style.random.pick({8U, 8U, 12U, 16U, 16U, 20U, 32U, 64U});
  auto names = several(style.random.small(6), [&] { return style.random.name(width - 1); });
  for (const auto filler = style.random.pick({'\0', '\0', '\0', ' '}); auto& name : names)
    name.resize(width, filler);
  return [=](message_writer& out) { out.put(out.random.pick(names), "string"); };
}

writer unused_field(habits& style) {
  return constant_bytes(
      std::string(style.random.pick({2U, 3U, 4U, 6U, 8U, 8U, 10U, 12U, 16U, 16U, 20U, 40U, 64U}),
                  '\0'),
      "padding");
}

}  // namespace

habits::habits(chooser& source)
    : random(source),
      order(random.chance(0.72) ? byte_order::big : byte_order::little),
      widths(random.pick<std::vector<std::uint32_t>>({{1, 2, 4},
                                                      {1, 2, 4},
                                                      {1, 1, 2},
                                                      {1, 2},
                                                      {2, 2, 4},
                                                      {4, 4, 4, 1},
                                                      {4},
                                                      {2, 2, 2, 1},
                                                      {1, 2, 4, 8},
                                                      {1, 1, 1, 2, 4},
                                                      {1, 1, 2, 2, 4},
                                                      {1, 1, 2, 2, 4},
                                                      {1, 2, 2, 4, 4, 4, 8},
                                                      {1, 1, 1, 1, 2},
                                                      {1, 1, 1, 2, 2, 3},
                                                      {2, 4},
                                                      {4, 4, 4, 8}})),
      special_ratio(random.pick({0.0, 0.05, 0.15, 0.3})),
      constant_ratio(random.pick({0.1, 0.25, 0.4, 0.6})),
      implementation_defined_ratio(random.pick({0.0, 0.2, 0.5})),
      opposite_order_ratio(random.pick({0.0, 0.0, 0.05, 0.2})),
      stray_chance(random.pick({0.0, 0.0, 0.0, 0.01, 0.03})),
      is_aligned(random.chance(0.65)),
      addresses(several(random.small(3), [&] { return address_set(random); })) {}

writer number_field(habits& style, std::uint32_t width) {
  constexpr std::uint64_t implementations = 5;
  auto& random = style.random;
  const auto variants =
      several(random.chance(style.implementation_defined_ratio) ? random.pick({2U, 2U, 3U}) : 1,
              [&] { return plain_number(style, width); });
  const auto variant_by_implementation =
      several(implementations, [&] { return random.zipf(variants.size(), 1); });
  const bool is_opposite = random.chance(style.opposite_order_ratio);
  return [=, stray_chance = style.stray_chance](message_writer& out) {
    const auto order = std::exchange(out.order, is_opposite ? opposite(out.order) : out.order);
    if (out.random.chance(stray_chance))
      out.number(out.random.chance(0.5) ? out.random() : chosen_value(out.random, width), width,
                 "uint");
    else
      variants[variant_by_implementation[out.from.id % implementations]](out);
    out.order = order;
  };
}

writer special_field(habits& style) {
  return style.random.weighted<writer (*)(habits&)>({{14, clock_field},
                                                     {40, address_field},
                                                     {7, float_field},
                                                     {12, hash_field},
                                                     {6, name_field},
                                                     {9, unused_field}})(style);
}

writer fixed_fields(habits& style, std::uint32_t bytes) {
  std::vector<writer> fields;
  for (std::uint32_t offset = 0; offset < bytes;) {
    auto width = style.random.pick(style.widths);
    if (style.is_aligned && (offset % width != 0 || offset + width > bytes))
      width = offset % 2 == 1 || offset + 1 == bytes ? 1 : 2;
    const bool is_special = style.random.chance(style.special_ratio) && offset + 4 <= bytes &&
                            (!style.is_aligned || offset % 4 == 0);
    fields.push_back(is_special ? special_field(style) : number_field(style, width));
    offset += is_special ? 4 : width;
  }
  return in_sequence(std::move(fields));
}

}  // namespace troupe::made_up
