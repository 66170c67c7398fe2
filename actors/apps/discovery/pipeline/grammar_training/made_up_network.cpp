#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <set>

#include "actors/apps/discovery/pipeline/grammar_training/made_up_bodies.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_protocols.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::made_up {

namespace {

class network_generator {
 public:
  explicit network_generator(std::uint64_t seed) : random_(seed), style_(random_), bodies_(style_) {
    choose_header();
    choose_types();
    if (!random_.chance(0.02)) return;
    // All is encrypted, and there is nothing to find.
    header_.clear();
    trailer_ = nullptr;
    const auto min_size = 4 + random_.small(200);
    const auto noise = [=, step = random_.pick({0U, 1U, 1U, 8U, 16U})](message_writer& out) {
      out.put(out.random.bytes(min_size + step * out.random.below(12)), "bytes");
    };
    exchanges_ = {{{0, noise, "noise"}, std::nullopt}};
  }

  grammar::labelled_protocol capture() {
    const auto count = to_unsigned(10 * std::pow(25, std::pow(random_.uniform(), 0.6)));
    auto flows = several(random_.chance(0.4) ? 4 + random_.small(100) : random_.small(30), [&] {
      return sender{random_(), random_.uniform() * 1000};
    });
    const bool is_one_way = random_.chance(0.2);
    const auto skew = random_.pick({0.6, 0.6, 1.2, 1.2, 2.0, 2.0, 2.0, 3.0});
    const auto switch_chance = random_.pick({0.05, 0.2, 1.0});
    // In some protocols a host always sends the same type, or the types come in bursts.
    const auto habit_chance = random_.pick({0.0, 0.0, 0.0, 0.0, 0.5, 0.5, 0.9});
    std::size_t flow = 0;
    while (out_.fields.size() < count) {
      if (random_.chance(switch_chance)) flow = random_.below(flows.size());
      auto& index = flows[flow].state.try_emplace(0, -1).first->second;
      if (index < 0 || !random_.chance(habit_chance))
        index = static_cast<double>(random_.zipf(exchanges_.size(), skew));
      const auto& [request, answer] = exchanges_[to_unsigned(index)];
      send(request, flows[flow], flow, !answer && !is_one_way && random_.chance(0.3));
      if (answer) send(*answer, flows[flow], flow, !is_one_way);
    }
    return std::move(out_);
  }

 private:
  struct type {
    std::uint32_t code = 0;
    writer body;
    std::string name;
  };

  struct header_part {
    double rank;
    std::uint32_t width;
    writer write;
  };

  writer magic_field(std::uint32_t size) {
    const auto magic =
        random_.chance(0.6) ? random_.bytes(size) : (random_.name() + "PX").substr(0, size);
    return [=, stray_chance = style_.stray_chance](message_writer& out) {
      out.put(out.random.chance(stray_chance) ? out.random.bytes(size) : magic, "bytes");
    };
  }

  /// Returns the size in bytes and the writer of the one or two fields that tell the type.
  std::pair<std::uint32_t, writer> code_field(std::uint32_t usual_width) {
    const auto width = random_.chance(0.7) ? usual_width : 2;
    // The upper byte of a wide code may tell a group of types.
    const auto groups = several(random_.chance(0.6) ? 1 + random_.small(4) : 0, [&] {
      return random_.pick({0U, 1U, random_.small(8), 0x80U, random_.small(255)});
    });
    const auto group_size = random_.pick({1U, 2U, 4U});
    if (random_.chance(0.12))
      return {2 * width, [=, this](message_writer& out) {
                out.number(code_ / 4, width, "enum");
                out.number(code_ % 4, width, "enum");
              }};
    return {width, [=, this](message_writer& out) {
              out.number(groups.empty()
                             ? code_
                             : code_ % 256 + 256 * groups[code_ / group_size % groups.size()],
                         width, "enum");
            }};
  }

  /// The header's fields get a rank each, and are then sorted by it.
  void choose_header() {
    std::vector<header_part> parts;
    const auto add = [&](double earliest, double range, std::uint32_t width, writer write) {
      parts.push_back({earliest + range * random_.uniform(), width, std::move(write)});
    };
    const auto narrow = std::ranges::min(style_.widths) == 1 || random_.chance(0.5)
                            ? random_.pick({1U, 1U, 1U, 1U, 2U})
                            : std::ranges::min(style_.widths);
    if (const auto size = random_.pick({1U, 2U, 2U, 3U, 4U, 4U}); random_.chance(0.25)) {
      const auto range = random_.pick({0.2, 0.2, 1.2});
      add(0, range, size, magic_field(size));
    }
    if (random_.chance(0.5)) add(0.1, 0.3, narrow, constant_number(random_.small(6), narrow));
    const auto [code_bytes, write_code] = code_field(narrow);
    add(0.2, random_.pick({0.4, 0.4, 2.0}), code_bytes, write_code);
    if (const auto width = random_.pick({1U, 2U, 2U, 2U, 2U, 2U, 2U, 4U, 4U, 3U});
        random_.chance(0.65))
      add(0.2, 1, width,
          [=, this](message_writer& out) { length_field_ = out.number(0, width, "length"); });
    if (random_.chance(0.1))
      add(0.6, 0.6, 2,
          [this](message_writer& out) { checksum_field_ = out.number(0, 2, "checksum"); });
    // Flags and the like often follow from the type, but do not tell it.
    if (const auto key = random_(); random_.chance(0.3))
      add(0.3, 1, narrow, [=, this](message_writer& out) {
        out.number(1U << rng(key + code_)() % 3 * 2 >> (out.random.chance(0.1) ? 1U : 0U), narrow,
                   "flags");
      });
    for (auto count = random_.pick({0, 1, 1, 2, 2, 3, 4, 6, 8}); count > 0; --count) {
      const auto width = random_.pick(style_.widths);
      random_.chance(0.12) ? add(0.9, 1, 4, special_field(style_))
                           : add(0.25 + 0.08 * width, 1.3, width, number_field(style_, width));
    }
    arrange_header(std::move(parts));
  }

  void arrange_header(std::vector<header_part> parts) {
    std::ranges::sort(parts, {}, &header_part::rank);
    parts.push_back({0, random_.pick({2U, 4U, 4U}), constant_bytes("")});
    for (std::uint32_t offset = 0; const auto& [rank, width, write] : parts) {
      for (; style_.is_aligned && width != 3 && offset % std::min(width, 4U) != 0;
           offset += 2 - offset % 2)
        header_.push_back(number_field(style_, 2 - offset % 2));
      header_.push_back(write);
      offset += width;
    }
  }

  /// Within one type, hosts differ in what they append, or a code of an inner layer selects it.
  writer with_variants(const writer& common) {
    const auto variants = several(1 + random_.small(4), [&] { return bodies_.body(); });
    const auto key = random_();
    const auto start = random_.chance(0.5) ? common : fixed_fields(style_, random_.small(8) - 1);
    return [=, by_host = random_.chance(0.65)](message_writer& out) {
      start(out);
      const auto index = (by_host ? out.per_sender(0) : out.random()) % variants.size();
      if (!by_host) out.number(key % 32 + index, 1, "enum");
      variants[index](out);
    };
  }

  void choose_types() {
    const auto nature = random_.uniform();
    const auto shared = bodies_.body();
    // Types often share a body, because in most real protocols other bytes explain more of the layout
    // than the keyword does.
    const auto alike_chance = random_.pick({0.0, 0.2, 0.6, 0.6, 0.9, 1.0});
    const auto plain_body = [&] {
      return nature < 0.04 ? bodies_.ber() : random_.chance(alike_chance) ? shared : bodies_.body();
    };
    const auto variant_chance = random_.pick({0.0, 0.0, 0.0, 0.3, 0.6});
    const auto body = [&] {
      return random_.chance(variant_chance) ? with_variants(plain_body()) : plain_body();
    };
    choose_exchanges(body);
    if (nature > 0.87)
      exchanges_.front().first.body =
          in_sequence({fixed_fields(style_, random_.small(12) - 1), bodies_.payload()});
    if (random_.chance(0.08)) trailer_ = number_field(style_, random_.pick({1U, 2U, 4U}));
    length_form_ = random_.below(3);
    length_unit_ = random_.chance(0.08) ? 4 : 1;
    joining_chance_ = random_.chance(0.15) ? 0.35 : 0;
  }

  /// Makes requests and their answers. Each call of `body` gives the body of a further type.
  void choose_exchanges(const std::function<writer()>& body) {
    const auto count = random_.small(16);
    const auto max_code = random_.pick({2 * count + 2, 40U, 126U});
    const auto base =
        random_.pick({0U, 0U, 0U, 0x10U, 0x80U, 0x100U, 0x8000U, random_.small(0xff) << 8U});
    std::set<std::uint32_t> taken;
    const auto new_type = [&](std::uint32_t code) {
      while (!taken.insert(code).second) ++code;
      return type{base + code, body(), std::to_string(code)};
    };
    const auto answer_step = random_.pick({0U, 0U, 1U, 1U, 1U, 0x80U});
    const auto answer_chance = random_.pick({0.0, 0.5, 1.0});
    const auto* answer_suffix = random_.chance(0.6) ? " answer" : "";
    while (exchanges_.size() < count) {
      auto& [request, answer] =
          exchanges_.emplace_back(new_type(random_.small(max_code)), std::nullopt);
      if (!random_.chance(answer_chance)) continue;
      answer = answer_step > 0
                   ? new_type(request.code - base + answer_step)
                   : type{request.code,
                          *answer_suffix != 0 && random_.chance(0.85) ? body() : request.body,
                          request.name + answer_suffix};
    }
  }

  void send(const type& sent, sender& from, std::size_t flow, bool is_answer) {
    from.seconds += random_.small(5000) / 1000.0;
    message_writer out{
        .random = random_, .from = from, .order = style_.order, .is_answer = is_answer};
    code_ = sent.code;
    for (const auto& write : header_) write(out);
    const auto header_size = out.bytes.size();
    sent.body(out);
    if (trailer_) trailer_(out);
    if (length_field_) {
      const auto& length = out.fields[*length_field_];
      const std::array<std::size_t, 3> uncounted{0, length.offset + length.size, header_size};
      out.fill(*length_field_, (out.bytes.size() - uncounted.at(length_form_)) / length_unit_,
               out.order);
      if (random_.chance(joining_chance_)) random_.pick(exchanges_).first.body(out);
    }
    if (checksum_field_)
      out.fill(*checksum_field_,
               parser::checksum_function({.kind = checksum_relation::algorithm::internet,
                                          .bits = 16})(as_bytes(out.bytes)),
               byte_order::big);
    out_.add({.flow = static_cast<std::uint32_t>(flow),
              .dir = static_cast<direction>(is_answer),
              .since_start = duration(to_unsigned(from.seconds * 1e9))},
             as_bytes(out.bytes), std::move(out.fields), sent.name);
  }

  chooser random_;
  habits style_;
  body_maker bodies_;
  std::vector<writer> header_;
  writer trailer_;
  std::size_t length_form_ = 0;
  std::size_t length_unit_ = 1;
  double joining_chance_ = 0;  // that a packet has more behind its message
  std::vector<std::pair<type, std::optional<type>>> exchanges_;  // request and answer
  // These three belong to the message that is being written.
  std::uint32_t code_ = 0;
  std::optional<std::size_t> length_field_;
  std::optional<std::size_t> checksum_field_;
  grammar::labelled_protocol out_;
};

}  // namespace

grammar::labelled_protocol network_protocol(std::uint64_t seed) {
  return network_generator(seed).capture();
}

}  // namespace troupe::made_up
