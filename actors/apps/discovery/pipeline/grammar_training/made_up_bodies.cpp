#include "actors/apps/discovery/pipeline/grammar_training/made_up_bodies.hpp"

#include <cmath>

namespace troupe::made_up {

/// The project's licence, which the build embeds. It serves as prose, and does not change.
std::map<std::string_view, std::string_view> payload_files();

namespace {

std::string prose(chooser& random, std::size_t size) {
  const auto file = payload_files().begin()->second;
  std::string text;
  while (text.size() < size) text += file.substr(random.below(file.size()), size - text.size());
  return text;
}

/// Returns bytes like those of a program or an image: zeros, small numbers, words and repetitions.
std::string file_piece(chooser& random, std::size_t size) {
  std::string bytes = random.bytes(1);
  while (bytes.size() < size) {
    const auto count = random.small(12);
    bytes += random.pick({std::string(count, '\0'), random.bytes(count), random.bytes(2),
                          random.name(), bytes.substr(random.below(bytes.size()), count)});
  }
  return bytes.substr(0, size);
}

writer ber_element(chooser& random, int depth) {
  writer value;
  auto tag = random.pick({0x30U, 0x30U, 0x31U, 0xa0 + random.small(8)});
  if (depth == 0 || (depth < 3 && random.chance(0.4))) {
    value =
        in_sequence(several(1 + random.small(4), [&] { return ber_element(random, depth + 1); }));
  } else {
    tag = random.pick({2U, 2U, 4U, 6U, 10U, 0x7f + random.small(6)});
    const auto values = several(random.small(20), [&] {
      return tag == 4 ? random.name() : random.bytes(random.small(tag == 6 ? 10 : 3));
    });
    value = [=](message_writer& out) { out.put(out.random.pick(values), "bytes"); };
  }
  return [=](message_writer& out) {
    message_writer inner{out.random, out.from};
    value(inner);
    out.number(tag, 1, "enum");
    const auto size = inner.bytes.size();
    if (size > 127) out.number(size > 255 ? 0x82 : 0x81, 1, "length");
    out.fill(out.number(0, size > 255 ? 2 : 1, "length"), size, byte_order::big);
    for (const auto& label : inner.fields)
      out.put(inner.bytes.substr(label.offset, label.size), label.type);
  };
}

}  // namespace

body_maker::body_maker(habits& style)
    : style_(style),
      random_(style.random),
      tag_width_(random_.pick({1U, 1U, 1U, 2U, 2U, 2U, 4U})),
      length_width_(random_.chance(0.7) ? tag_width_ : random_.pick({2U, 2U, 4U})),
      length_includes_header_(random_.chance(0.4)),
      is_padded_(length_width_ > 1 && random_.chance(0.25)) {
  for (auto& preference : preference_) preference = std::exp(1.5 * random_.normal());
}

std::uint32_t body_maker::size_of_fields(double max) {
  const auto size = random_.small(max);
  return style_.is_aligned ? (size + 3) / 4 * 4 : size;
}

writer body_maker::ber() { return ber_element(random_, 0); }

writer body_maker::payload() {
  const auto max_size = random_.pick({12U, 40U, 40U, 200U, 600U});
  const auto full_chance = random_.pick({0.0, 0.3, 0.9});
  const auto content = random_.weighted<std::string (*)(chooser&, std::size_t)>(
      {{5, [](chooser& random, std::size_t size) { return random.bytes(size); }},
       {2, prose},
       {2, file_piece}});
  return [=](message_writer& out) {
    out.put(content(out.random, out.random.chance(full_chance)
                                    ? max_size
                                    : max_size / 8 + out.random.small(max_size)),
            "bytes");
  };
}

writer body_maker::text() {
  const bool is_wide = style_.order == byte_order::little && random_.chance(0.25);
  const auto width = random_.pick({length_width_, length_width_, 1U, 2U, 0U, 0U});
  const bool is_terminated = width == 0 || random_.chance(0.15);
  const auto texts = several(random_.small(20), [&] {
    std::string encoded;
    for (const auto character :
         random_.name(random_.chance(0.1) ? 0 : 40) + std::string(is_terminated ? 1 : 0, '\0'))
      encoded.append(1, character).append(is_wide ? 1 : 0, '\0');
    return encoded;
  });
  return [=, is_padded = is_padded_ && width == 4](message_writer& out) {
    const auto& chosen = out.random.pick(texts);
    if (width > 0) out.number(chosen.size(), width, "length");
    out.put(chosen, "string");
    if (is_padded) out.pad_to(out.bytes.size() + (0 - chosen.size()) % 4);
  };
}

writer body_maker::blob() {
  const auto sizes = several(random_.small(4), [&] {
    return random_.pick({0U, 4U, 8U, 16U, 20U, 32U, random_.small(100)});
  });
  return [=, width = random_.pick({1U, length_width_})](message_writer& out) {
    const auto size = out.random.pick(sizes);
    out.number(size, width, "length");
    out.put(out.random.bytes(size), "bytes");
  };
}

writer body_maker::item_value(bool is_outer) {
  const auto sort = random_.uniform();
  if (sort < 0.33) return number_field(style_, random_.pick({1U, 2U, 4U, 4U}));
  if (sort < 0.47) return special_field(style_);
  if (sort < 0.73) return fixed_fields(style_, size_of_fields(28));
  if (sort < 0.79) return is_outer ? item_list(false) : constant_bytes("");
  if (sort < 0.83) return records();
  const bool is_text = sort < 0.95;
  const auto values = several(random_.small(12), [&] {
    return is_text ? random_.name() : random_.bytes(3 + random_.small(40));
  });
  return
      [=](message_writer& out) { out.put(out.random.pick(values), is_text ? "string" : "bytes"); };
}

writer body_maker::item(bool is_outer) {
  auto code = random_.small(60);
  if (random_.chance(0.25)) code += random_.small(128) << 8U;
  auto tag = constant_number(code, tag_width_, "enum");
  if (tag_width_ == 2 && preference_[0] > 3)
    tag = in_sequence({constant_number(code, 1, "enum"), constant_number(random_.small(4) - 1, 1)});
  return [tag, value = item_value(is_outer), width = length_width_,
          with_header = length_includes_header_, is_padded = is_padded_](message_writer& out) {
    const auto begin = out.bytes.size();
    tag(out);
    const auto length = out.number(0, width, "length");
    const auto value_begin = out.bytes.size();
    value(out);
    out.fill(length, out.bytes.size() - (with_header ? begin : value_begin), out.order);
    if (is_padded) out.pad_to(out.bytes.size() + (begin - out.bytes.size()) % 4);
  };
}

writer body_maker::item_list(bool is_outer) {
  const auto entries = several(1 + random_.small(is_outer ? 8 : 3), [&] {
    if (!is_outer) return item(false);
    return known_items_.size() > 3 && random_.chance(0.5) ? random_.pick(known_items_)
                                                          : known_items_.emplace_back(item(true));
  });
  const bool is_ordered = random_.chance(0.7);
  const bool has_end_mark = is_outer && length_width_ == 1 && random_.chance(0.1);
  return [=, skip_chance = random_.pick({0.0, 0.1, 0.3})](message_writer& out) {
    for (const auto& entry : entries)
      if (!out.random.chance(skip_chance))
        (is_ordered ? entry : entries[out.random.zipf(entries.size(), 0.7)])(out);
    if (has_end_mark) out.number(255, 1, "enum");
  };
}

writer body_maker::records() {
  const auto size = random_.pick({2U, 2U, 4U, 4U, 6U, 8U, 12U, 16U, 20U, 24U});
  const auto record =
      size <= 4 && random_.chance(0.6) ? number_field(style_, size) : fixed_fields(style_, size);
  const auto counts = several(random_.small(8), [&] { return random_.small(size < 9 ? 20 : 6); });
  const auto unit = random_.chance(0.25) ? size : 1;
  return [=, width = random_.pick({1U, 1U, 2U, 2U, 4U, 0U, 0U})](message_writer& out) {
    const auto count = out.random.pick(counts);
    if (width > 0) out.number(std::uint64_t{count} * unit, width, "count");
    for (out.record = count; out.record > 0; --out.record) record(out);
  };
}

writer body_maker::labels() {
  const auto names = several(random_.small(20), [&] {
    std::string chain;
    for (const auto& label : several(1 + random_.small(3), [&] { return random_.name(14); }))
      chain.append(1, static_cast<char>(label.size())).append(label);
    return chain + '\0';
  });
  return [=](message_writer& out) { out.put(out.random.pick(names), "string"); };
}

writer body_maker::body() {
  std::vector<writer> parts;
  if (random_.chance(0.8))
    parts.push_back(fixed_fields(style_, size_of_fields(random_.pick({6, 16, 40, 80}))));
  for (auto count = random_.pick({0, 0, 1, 1, 1, 2, 3}); count > 0; --count) {
    using maker = body_maker;
    const auto make = random_.weighted<writer (maker::*)()>({{30 * preference_[0], &maker::numbers},
                                                             {14 * preference_[1], &maker::text},
                                                             {20 * preference_[2], &maker::items},
                                                             {12 * preference_[3], &maker::records},
                                                             {10 * preference_[4], &maker::payload},
                                                             {2 * preference_[5], &maker::labels},
                                                             {2 * preference_[6], &maker::ber},
                                                             {6 * preference_[7], &maker::blob}});
    parts.push_back((this->*make)());
    if (make == &maker::items || make == &maker::payload || make == &maker::ber) break;
  }
  return in_sequence(std::move(parts));
}

}  // namespace troupe::made_up
