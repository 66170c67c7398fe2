#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <set>

#include "actors/apps/discovery/pipeline/grammar_training/made_up_protocols.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_readings.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::made_up {

namespace {

/// What stands around the body of each message of a device.
class device_frame {
 public:
  device_frame(chooser& random, bool has_direction_byte)
      : order_(random.pick({byte_order::big, byte_order::little})) {
    const auto mark = [&](std::size_t size) {
      auto bytes = random.bytes(size);
      for (auto& byte : bytes)
        if (random.chance(0.7))
          byte = random.pick({'\x55', '\xaa', '\xa5', '\x7e', '\x68', '\x02', '\xf0', '\xff',
                              '\x16', '\x0d', bytes.front()});
      return constant_bytes(bytes);
    };
    choose_header(random, has_direction_byte);
    header_.insert(header_.begin(),
                   mark(random.weighted<std::size_t>({{18, 0}, {38, 1}, {40, 2}, {4, 4}})));
    if (random.chance(0.88)) choose_checksum(random);
    trailer_.push_back(mark(random.pick({0U, 0U, 0U, 1U, 2U})));
    if (random.chance(0.12)) padded_size_ = random.pick({8U, 16U, 24U, 32U});
  }

  void write(message_writer& out, std::uint32_t code, std::uint64_t sequence, const writer& body) {
    code_ = code;
    sequence_ = sequence;
    out.order = order_;
    for (const auto& part : header_) part(out);
    const auto header_size = out.bytes.size();
    body(out);
    out.pad_to(header_size + padded_size_);
    const auto body_end = out.bytes.size();
    for (const auto& part : trailer_) part(out);
    for (const auto& fill : std::exchange(fillers_, {})) fill(out, header_size, body_end);
  }

  bool has_address = false;

 private:
  writer length_field(chooser& random) {
    const auto width = random.weighted<std::uint32_t>({{56, 1}, {41, 2}, {3, 4}});
    const auto order = random.chance(0.75) ? order_ : opposite(order_);
    return [=, this, form = random.below(4)](message_writer& header) {
      const auto index = header.number(0, width, "length");
      fillers_.emplace_back([=, behind = header.bytes.size()](
                                message_writer& out, std::size_t body_begin, std::size_t body_end) {
        out.fill(index,
                 std::array{out.bytes.size(), out.bytes.size() - behind, body_end - behind,
                            body_end - body_begin}
                     .at(form),
                 order);
      });
    };
  }

  static writer address_fields(chooser& random) {
    if (random.chance(0.35)) return serial_number(random);
    const auto step = random.pick({1U, 1U, 0x10U, 0x21U});
    const auto master = random.pick({0U, 0U, 0xfeU, 0xffU, random.small(255)});
    const auto width = random.chance(0.9) ? 1U : 2U;
    return [=, has_both = random.chance(0.5)](message_writer& out) {
      const auto own = out.from.id % 8 * (out.per_sender(1) % 3 == 0 ? 0x20 : step);
      if (has_both && !out.is_answer) out.number(master, width, "id");
      out.number(own, width, "id");
      if (has_both && out.is_answer) out.number(master, width, "id");
    };
  }

  void choose_header(chooser& random, bool has_direction_byte) {
    const auto insert = [&](writer part) {
      header_.insert(header_.begin() + random.between(0, static_cast<int>(header_.size())),
                     std::move(part));
    };
    const auto code_width = random.weighted<std::uint32_t>({{80, 1}, {18, 2}, {2, 4}});
    insert([=, this, upper = (random.small(200) - 1) << 8U](message_writer& out) {
      out.number(upper + code_, code_width, "enum");
      if (has_direction_byte) out.number(out.is_answer ? 1 : 0, 1, "enum");
    });
    if (random.chance(0.8)) insert(length_field(random));
    has_address = random.chance(0.75);
    if (has_address) insert(address_fields(random));
    while (random.chance(0.15)) insert(constant_number(random.small(100) - 1, 1));
    if (random.chance(0.07)) header_.push_back(device_clock(random));
    if (random.chance(0.45)) return;
    const writer sequence = [this,
                             width = random.weighted<std::uint32_t>({{50, 1}, {40, 2}, {10, 4}})](
                                message_writer& out) { out.number(sequence_, width, "sequence"); };
    random.chance(0.5) ? insert(sequence)
                       : (random.chance(0.8) ? header_ : trailer_).push_back(sequence);
  }

  void choose_checksum(chooser& random) {
    // The shipped model was trained without the CRCs of 24 bits, which come last.
    auto catalogue = parser::checksum_catalogue();
    while (catalogue.back().rule.bits == 24) catalogue = catalogue.first(catalogue.size() - 1);
    const auto rule = catalogue[random.below(random.chance(0.3) ? 3 : catalogue.size())].rule;
    const auto order = random.chance(0.7) ? order_ : opposite(order_);
    const bool is_first = random.chance(0.05);
    // Inference does not find every checksum, so some have a secret rule.
    const bool is_secret = random.chance(0.06);
    (is_first ? header_ : trailer_).emplace_back([=, this](message_writer& message) {
      const auto index = message.number(0, rule.bits / 8, "checksum");
      fillers_.emplace_back([=](message_writer& out, std::size_t body_begin, std::size_t) {
        const auto bytes = as_bytes(out.bytes);
        const auto value = parser::checksum_function(rule)(
            is_first ? bytes.subspan(body_begin) : bytes.first(out.fields[index].offset));
        out.fill(index, is_secret ? rng(value)() : value, order);
      });
    });
  }

  byte_order order_;
  std::vector<writer> header_;
  std::vector<writer> trailer_;
  std::size_t padded_size_ = 0;
  // These belong to the message that is being written. The fillers get the begin and end of its body.
  std::uint32_t code_ = 0;
  std::uint64_t sequence_ = 0;
  std::vector<std::function<void(message_writer&, std::size_t, std::size_t)>> fillers_;
};

/// A first message and its answer, each with a code and a body. Either body may be empty.
using topic = std::array<std::pair<std::uint32_t, writer>, 2>;

constexpr std::uint32_t unrelated_code = 2;

/// `answer_step` is what an answer adds to the code of its request, or `unrelated_code`.
std::vector<topic> choose_topics(chooser& random, bool is_polled, std::uint32_t answer_step) {
  readings_maker bodies(random);
  const auto count = 1 + random.below(random.pick({3U, 7U}));
  const auto pair_chance = is_polled ? 0.88 : random.pick({0.0, 0.6, 0.6});
  const bool has_registers = is_polled && random.chance(0.2);
  const auto first_code = random.pick({0U, 0U, 1U, 1U, 0x10U, 0x20U, 0x41U});
  const auto code_step = answer_step == 1 ? 2 : random.pick({1U, 2U});
  std::set<std::uint32_t> taken;
  const auto free_code = [&](std::uint32_t first) {
    auto code = first != 0 ? first : 2 * static_cast<std::uint32_t>(random.below(56));
    while (!taken.insert(code).second) code += code_step;
    return code;
  };
  std::vector<topic> topics(
      std::max<std::size_t>(count, pair_chance > 0 || random.chance(0.2) ? 1 : 2));
  for (auto& halves : topics) {
    halves[0].first = free_code(first_code);
    halves[1].first =
        answer_step == unrelated_code ? 0x80 + free_code(0) : halves[0].first + answer_step;
    const auto [first, second] =
        has_registers && random.chance(0.6)
            ? bodies.register_exchange()
            : bodies.report_exchange(is_polled, &halves == topics.data(), pair_chance);
    halves[0].second = first;
    halves[1].second = second;
  }
  return topics;
}

}  // namespace

grammar::labelled_protocol device_protocol(std::uint64_t seed) {
  chooser random(seed);
  const bool is_polled = random.chance(0.6);
  const auto answer_step = random.pick({0U, 0U, 0x80U, 1U, unrelated_code});
  device_frame frame(random, answer_step == 0 && random.chance(0.35));
  const auto topics = choose_topics(random, is_polled, answer_step);
  auto devices =
      several(frame.has_address ? random.pick({1U, 1U, 1U, 1U, 2U, 2U, 3U, 4U, 7U, 12U}) : 1,
              [&, address = 0U]() mutable { return sender{random() << 3U | ++address}; });
  const auto count = to_unsigned(8 * std::pow(31, random.uniform()));
  const bool drops_metadata = random.chance(0.4);  // a log without directions and times
  const auto pause = random.small(120) / 2.0;
  const auto jitter = random.pick({0.0, 0.2, 0.2, 2.0});
  const auto skew = random.pick({0.5, 1.3, 1.7, 2.0});
  const auto first_sequence = random.chance(0.5) ? 0 : random.below(60'000);
  grammar::labelled_protocol capture;
  for (double now = 0; capture.fields.size() < count;
       now += pause * (1 + jitter * random.uniform())) {
    const auto index = random.below(devices.size());
    const auto flow = is_polled ? 0 : static_cast<std::uint32_t>(index);
    const auto sequence =
        first_sequence +
        to_unsigned(++devices[flow].state.try_emplace(0, flow * random.small(200)).first->second);
    const auto topic_index = random.zipf(topics.size(), skew);
    for (const auto half : {0U, 1U}) {
      const auto& [code, body] = topics[topic_index][half];
      if (!body || random.chance(0.01)) continue;
      devices[index].seconds = now += jitter * random.uniform();
      message_writer out{.random = random, .from = devices[index], .is_answer = half == 1};
      frame.write(out, code, sequence, body);
      const message origin{.flow = flow,
                           .dir = static_cast<direction>(half),
                           .since_start = duration(to_unsigned(now * 1e9))};
      capture.add(drops_metadata ? message{} : origin, as_bytes(out.bytes), std::move(out.fields),
                  std::to_string(2 * topic_index + half));
    }
  }
  return capture;
}

}  // namespace troupe::made_up
