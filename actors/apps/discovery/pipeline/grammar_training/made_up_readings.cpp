#include "actors/apps/discovery/pipeline/grammar_training/made_up_readings.hpp"

#include <algorithm>
#include <cmath>
#include <ctime>

namespace troupe::made_up {

namespace {

char bcd_of(std::uint64_t value) { return static_cast<char>(value / 10 % 10 * 16 + value % 10); }

double between_magnitudes(chooser& random, double low, double high) {
  return low * std::pow(high / low, random.uniform());
}

/// Returns the usual size of a measured value of `width` bytes.
double usual_size(chooser& random, std::uint32_t width) {
  if (width == 1) return between_magnitudes(random, 8, random.pick({90, 90, 200}));
  const double low = width == 2 ? random.pick({30, 150}) : random.pick({1e3, 3e6});
  const double high = width == 2 ? random.pick({1000, 6000, 20000}) : random.pick({6e7, 6e7, 9e8});
  return between_magnitudes(random, low, high);
}

/// A value that walks slowly, or is noisy around its mean.
writer measurement(chooser& random, std::uint32_t width, bool is_float) {
  const auto key = random();
  const auto size = usual_size(random, width);
  const auto mean = width > 1 && random.chance(0.12) ? 0.1 * size : size;
  const auto spread = size * (mean < size ? 0.5 : random.pick({0.005, 0.1, 0.2, 0.25}));
  const auto step = static_cast<int>(
      width == 1 ? random.pick({1U, 1U, 1U, random.small(size / 3), random.small(size)})
                 : std::min(1 + size * between_magnitudes(random, 0.002, 0.12),
                            between_magnitudes(random, 200, 5000)));
  const bool is_noise = random.chance(0.2);
  const auto move_chance = random.pick({0.4, 0.7, 0.7, 1.0});
  return [=, divisor = random.pick({10, 10, 10, 100, 4, 7})](message_writer& out) {
    auto& state = out.state(key, std::round(mean + spread * out.random.normal()));
    auto value = state;
    if (is_noise) {
      value += 3 * out.random.between(-step, step);
    } else if (out.random.chance(move_chance)) {
      value += out.random.between(-step, step);
    }
    if (mean == size) value = std::abs(value);
    if (!is_noise) state = value;
    if (is_float) return out.real(value / divisor, 4);
    out.number(to_unsigned(value), width, "uint");
  };
}

/// A meter reading that only grows.
writer total(chooser& random) {
  const auto key = random();
  const auto width = random.pick({2U, 4U});
  return [=, step = static_cast<int>(random.small(width == 2 ? 2 : 100))](message_writer& out) {
    auto& value = out.state(key, width == 2 ? between_magnitudes(out.random, 5, 4e4)
                                            : between_magnitudes(out.random, 300, 8e6));
    out.number(to_unsigned(value += out.random.between(0, step)), width, "uint");
  };
}

/// A value that stays as it is, but for a change now and then.
writer switched(chooser& random, std::vector<std::uint32_t> values, std::uint32_t width,
                std::string type) {
  const auto key = random();
  return [=, values = std::move(values), type = std::move(type),
          chance = random.pick({0.02, 0.05, 0.08, 0.4})](message_writer& out) {
    auto& value = out.state(key, out.random.pick(values));
    if (out.random.chance(chance)) value = out.random.pick(values);
    out.number(to_unsigned(value), width, type);
  };
}

writer setting(chooser& random) {
  const auto base = random.small(80);
  return switched(random,
                  several(12, [&] { return base + static_cast<std::uint32_t>(random.below(20)); }),
                  1, "uint");
}

/// An address, a channel or a value to set, which differs from command to command.
writer parameter(chooser& random) {
  const auto width = random.pick({1U, 2U, 2U});
  const auto count = 1 + random.small(16);
  const auto max = random.pick({12, width == 1 ? 200 : 6000});
  const auto values = width == 2 && random.chance(0.4)
                          ? random.clustered_numbers(count)
                          : several(count, [&] { return random.small(max); });
  return [=](message_writer& out) { out.number(out.random.pick(values), width, "uint"); };
}

writer status_field(chooser& random) {
  const auto base = random.pick({0U, 1U, 1U, 4U, 0x40U});
  switch (random.below(6)) {
    case 0: return switched(random, several(4, [&] { return random.small(8) - 1; }), 1, "enum");
    case 1:
      return switched(random, several(4, [&] { return base | 1U << random.below(8); }),
                      random.pick({1U, 1U, 1U, 1U, 2U, 4U}), "flags");
    case 2:
      return switched(random, {0, 0, 0, 0, random.small(60), random.small(60)},
                      random.pick({2U, 2U, 1U}), "uint");
    case 3:
      return constant_bytes(std::string(random.chance(0.9) ? 1 + random.below(4) : random.small(16),
                                        random.chance(0.95) ? '\0' : '\xff'));
    case 4: return total(random);
    default:
      return random.chance(0.5) ? total(random)
                                : constant_number(random.small(300), base == 0 ? 2 : 1);
  }
}

}  // namespace

writer device_clock(chooser& random) {
  const auto start = 1.3e9 + 6e8 * random.uniform();
  const auto form = random.uniform();
  if (form < 0.38)
    return [=](message_writer& out) {
      out.number(to_unsigned(start + out.from.seconds), 4, "timestamp");
    };
  if (form < 0.56)
    return [max = random.pick({1U << 24U, ~0U, ~0U})](message_writer& out) {
      out.number(out.per_sender(0) % max + to_unsigned(out.from.seconds * 1000), 4, "timestamp");
    };
  return [=, layout = random.below(8)](message_writer& out) {
    const auto now = static_cast<std::time_t>(start + out.from.seconds);
    std::tm date{};
    gmtime_r(&now, &date);
    std::string parts;
    for (const auto part : {date.tm_year - 100, date.tm_mon + 1, date.tm_mday, date.tm_hour,
                            date.tm_min, date.tm_sec})
      parts += form < 0.78 ? bcd_of(to_unsigned(part)) : static_cast<char>(part);
    if (layout == 0) std::ranges::reverse(parts);
    if (layout == 1) std::swap(parts[0], parts[2]);
    out.put(parts, "timestamp");
  };
}

namespace {

writer identity(chooser& random) {
  const auto key = random();
  return [=, padded_size = random.pick({0U, 0U, 8U, 12U, 16U, 20U})](message_writer& out) {
    chooser own(out.per_sender(key));
    auto model = own.bytes(2 + own.below(5));
    for (auto& character : model)
      character =
          static_cast<char>(own.chance(0.7) ? own.between('A', 'Z') : own.between('0', '9'));
    for (auto text :
         {model.append("-").append(std::to_string(own.small(999))),
          std::to_string(own.uniform() * 5).substr(0, padded_size > 0 ? 3 + own.below(5) : 4)}) {
      if (padded_size > 0) text.resize(padded_size);
      out.put(text, "string");
    }
  };
}

}  // namespace

writer serial_number(chooser& random) {
  const auto maker = random();
  const auto form = random.uniform();
  if (form < 0.55)
    return [=](message_writer& out) {
      out.number(
          (maker & 0x7fffffffU) ^ out.per_sender(maker) % (form < 0.4 ? 1U << 16U : 1U << 28U), 4,
          "id");
    };
  return [=, size = form > 0.93 ? random.pick({10U, 15U})
                                : random.pick({4U, 6U, 8U, 8U, 8U})](message_writer& out) {
    std::string digits;
    for (std::uint32_t i = 0; i < size; ++i) {
      const auto value = 2 * i < size ? rng(maker + i)() : out.per_sender(maker + i);
      digits += form > 0.93 ? static_cast<char>('0' + value % 10) : bcd_of(value);
    }
    out.put(digits, "id");
  };
}

readings_maker::readings_maker(chooser& random) : random_(random) {
  const auto widths = random.pick<std::vector<std::uint32_t>>({{2},
                                                               {2, 2, 2, 2, 1},
                                                               {2, 2, 2, 1},
                                                               {2, 2, 2, 1},
                                                               {2, 2, 1},
                                                               {1, 1, 1, 2},
                                                               {1, 1, 2, 2, 4},
                                                               {1, 2, 2, 4, 4}});
  const bool has_floats = random.chance(0.1);
  measurements_ = several(10, [&] { return measurement(random, random.pick(widths), has_floats); });
  if (random.chance(0.5)) clock_ = device_clock(random);
}

std::vector<writer> readings_maker::some_measurements(std::size_t max_count) {
  for (auto i = measurements_.size(); i > 1; --i)
    std::swap(measurements_[i - 1], measurements_[random_.below(i)]);
  return {measurements_.begin(),
          measurements_.begin() +
              static_cast<std::ptrdiff_t>(max_count - random_.below(max_count / 2 + 2))};
}

writer readings_maker::readings() {
  auto fields = some_measurements(random_.pick({3U, 3U, 6U, 6U, 7U, 10U}));
  const auto insert = [&](std::size_t index, const writer& added) {
    fields.insert(fields.begin() + static_cast<std::ptrdiff_t>(index), added);
  };
  for (const auto& status : several(random_.below(5), [&] { return status_field(random_); }))
    insert(random_.below(fields.size() + 1), status);
  if (clock_ && random_.chance(0.9))
    insert(random_.pick<std::size_t>(
               {0, 0, 0, fields.size(), fields.size(), random_.below(fields.size())}),
           clock_);
  return in_sequence(std::move(fields));
}

writer readings_maker::records() {
  const auto count = switched(
      random_,
      random_.chance(0.8) ? std::vector{1U, 2U, 3U, 4U} : std::vector{2 + random_.small(10)}, 1,
      "count");
  return [=, record = in_sequence(some_measurements(3))](message_writer& out) {
    count(out);
    const auto record_count = static_cast<std::uint8_t>(out.bytes.back());
    for (; out.record < record_count; ++out.record) record(out);
    out.record = 0;
  };
}

writer readings_maker::tagged() {
  const auto values = some_measurements(6);
  const auto tag_step = random_.small(32);
  const auto skip_chance = random_.pick({0.0, 0.2, 0.3});
  const auto tag_width = random_.pick({1U, 1U, 1U, 1U, 2U});
  return [=, has_length = random_.chance(0.5)](message_writer& out) {
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (out.random.chance(skip_chance)) continue;
      out.number(0x200 + tag_step * (i + 1), tag_width, "enum");
      const auto length = has_length ? out.number(0, 1, "length") : 0;
      values[i](out);
      if (has_length) out.fill(length, out.fields.back().size, out.order);
    }
  };
}

writer readings_maker::report(bool is_most_frequent) {
  const auto sort = random_.uniform() * (is_most_frequent ? 0.74 : 1);
  if (sort < 0.52) return readings();
  if (sort < 0.62) return records();
  if (sort < 0.69) return tagged();
  if (sort < 0.72)
    return [](message_writer& out) {
      out.put(out.random.bytes(16 * (1 + out.random.below(4))), "bytes");
    };
  if (sort < 0.86)
    return in_sequence(several(2 + random_.below(5), [&] { return setting(random_); }));
  if (sort < 0.92) return in_sequence({status_field(random_), random_.pick(measurements_)});
  return random_.chance(0.7) ? identity(random_) : serial_number(random_);
}

std::array<writer, 2> readings_maker::report_exchange(bool is_polled, bool is_most_frequent,
                                                      double pair_chance) {
  std::array<writer, 2> bodies{report(is_most_frequent), nullptr};
  if (random_.chance(pair_chance)) bodies[1] = short_body();
  if (is_polled) std::swap(bodies[0], bodies[1]);
  return bodies;
}

std::array<writer, 2> readings_maker::register_exchange() {
  const auto addresses = random_.clustered_numbers(1 + random_.small(8));
  const auto blocks = several(addresses.size(), [&] {
    return several(random_.small(12), [&] { return measurement(random_, 2, false); });
  });
  const auto key = random_();
  writer request = [=, width = random_.pick({1U, 2U, 2U})](message_writer& out) {
    const auto index = out.random.below(blocks.size());
    out.state(key, 0) = static_cast<double>(index);
    out.number(addresses[index], 2, "uint");
    out.number(blocks[index].size(), width, "count");
  };
  writer answer = [=, repeats_address = random_.chance(0.3),
                   unit = random_.pick({1U, 2U, 2U})](message_writer& out) {
    const auto index = to_unsigned(out.state(key, 0));
    if (repeats_address) out.number(addresses[index], 2, "uint");
    out.number(blocks[index].size() * unit, 1, "count");
    for (const auto& value : blocks[index]) value(out);
  };
  return {std::move(request), std::move(answer)};
}

writer readings_maker::short_body() {
  if (random_.chance(0.3))
    return in_sequence(several(random_.pick({1U, 2U, 2U, 3U}), [&] { return parameter(random_); }));
  return in_sequence(several(random_.pick({0U, 0U, 0U, 1U, 1U, 2U}), [&] {
    const auto width = random_.pick({1U, 1U, 2U});
    return constant_number(random_.small(width == 1 ? 8 : 4000) - 1, width);
  }));
}

}  // namespace troupe::made_up
