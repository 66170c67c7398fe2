#include "chaos/discovery/drills/random_result.hpp"

#include <array>
#include <concepts>
#include <tuple>

namespace troupe::chaos {

namespace {

/// Gives random values to members of any type.
class result_filler {
 public:
  explicit result_filler(seeded_rng& random) : rng_(random) {}

  template <class... Members>
  void fill(Members&... members) {
    (set(members), ...);
  }

 private:
  static constexpr std::size_t max_depth = 7;  // Lists that are nested deeper are empty.

  template <class Enum>
  void choose(Enum& value, Enum last) {
    value = static_cast<Enum>(rng_.below(static_cast<std::size_t>(last) + 1));
  }
  std::size_t random_size() { return depth_ < max_depth ? rng_.below(3) : 0; }

  template <std::integral Number>
  void set(Number& number) {
    number = static_cast<Number>(rng_.next() >> rng_.below(64));
  }
  void set(bool& flag) { flag = rng_.chance(0.5); }
  void set(double& number) { number = rng_.uniform() - 0.5; }
  void set(duration& time) { time = duration{static_cast<duration::rep>(rng_.next())}; }
  void set(std::string& text) {
    text.resize(rng_.below(rng_.chance(0.02) ? 300 : 4));
    for (auto& character : text) set(character);
  }
  template <class T>
  void set(std::vector<T>& values) {
    values.resize(random_size());
    ++depth_;
    for (auto& value : values) set(value);
    --depth_;
  }
  template <class T, std::size_t Size>
  void set(std::array<T, Size>& values) {
    for (auto& value : values) set(value);
  }
  template <class Key, class Value>
  void set(std::map<Key, Value>& values) {
    for (auto left = random_size(); left > 0; --left) {
      Key key{};
      set(key);
      set(values[key]);
    }
  }
  template <class T>
  void set(std::optional<T>& value) {
    if (rng_.chance(0.7)) set(value.emplace());
  }
  template <class T>
  void set(std::shared_ptr<const T>& pointer) {
    if (rng_.chance(0.2)) return;
    auto value = std::make_shared<T>();
    set(*value);
    pointer = std::move(value);
  }

  void set(byte_order& order) { choose(order, byte_order::little); }
  void set(validation_level& level) { choose(level, validation_level::enterprise); }
  void set(text_lines::style& style) { choose(style, text_lines::style::named); }
  void set(ngram& v) { fill(v.bytes, v.seen); }
  void set(known_value& v) { fill(v.bytes, v.seen); }
  void set(known_size& v) { fill(v.bytes, v.seen); }
  void set(transition& v) { fill(v.from, v.to, v.seen); }
  void set(escaping& v) { fill(v.mark, v.replacements); }
  void set(verdict::candidate& v) { fill(v.label, v.confidence); }
  void set(classification& v) { fill(v.overall, v.flows, v.model, v.cut_short); }
  void set(troupe::violation& v) { fill(v.message, v.offset, v.level, v.path, v.reason); }
  void set(name_chain& v) { fill(v.name, v.confidence, v.evidence); }
  void set(ber_tree& v) { fill(v.name, v.confidence, v.evidence, v.tags, v.unlisted); }
  void set(choice& v) { fill(v.name, v.on, v.cases, v.otherwise, v.size); }
  void set(parse_report::failed_message& v) {
    fill(v.message, v.error.offset, v.error.path, v.error.reason);
  }
  void set(column_statistics& v) {
    fill(v.offset, v.present, v.distinct, v.entropy, v.most_common, v.most_common_share, v.constant,
         v.enumerated, v.counts_up);
  }
  void set(traffic_statistics& v) {
    choose(v.content, content_kind::unknown);
    fill(v.messages, v.bytes, v.length.minimum, v.length.median, v.length.p95, v.length.maximum,
         v.length.mean, v.length.distinct, v.entropy, v.printable_share, v.histogram,
         v.content_evidence, v.columns, v.frequent, v.text_runs, v.cut_short);
  }
  void set(parse_report& v) {
    fill(v.messages, v.parsed, v.fields, v.explained_share, v.per_type, v.failures, v.cut_short);
  }
  void set(verdict& v) {
    choose(v.named_by, verdict::source::own_name);
    fill(v.label, v.confidence, v.candidates, v.segments_used, v.packets_used, v.evidence);
  }
  void set(validation& v) {
    fill(v.level, v.messages, v.valid, v.unfamiliar, v.violations_by_level, v.violations,
         v.cut_short);
  }
  void set(size_rule& v) {
    choose(v.kind, size_rule::method::inlined);
    fill(v.bytes, v.length_field, v.unit, v.bias, v.delimiter, v.excludes_delimiter);
  }
  void set(length_relation& v) {
    choose(v.covered, length_relation::covers::items);
    fill(v.target, v.unit, v.bias);
  }
  void set(checksum_relation& v) {
    choose(v.kind, checksum_relation::algorithm::nibble_xor);
    choose(v.written, checksum_relation::encoding::high_bits);
    fill(v.from, v.skip_at_end, v.bits, v.polynomial, v.init, v.reflected, v.final_xor, v.negated,
         v.modulus, v.ends_at_field, v.unsent_zeros);
  }
  void set(field& v) {
    choose(v.kind, field_kind::padding);
    choose(v.number.written, number_format::digits::decimal);
    fill(v.name, v.size, v.order, v.values, v.unlisted, v.minimum, v.maximum, v.measures, v.sums,
         v.step, v.confidence, v.evidence, v.number.is_signed, v.number.factor, v.number.bias,
         v.meaning);
  }
  void set(list& v) {
    fill(v.name, v.item, v.size, v.count_field, v.end_mark, v.confidence, v.evidence);
  }
  void set(text_lines& v) {
    fill(v.name, v.first_line, v.other_lines, v.separators, v.confidence, v.evidence);
  }
  void set(element& v) {
    switch (rng_.below(8)) {
      case 0: return set(v.node.emplace<list>());
      case 1: return set(v.node.emplace<choice>());
      case 2: return set(v.node.emplace<ber_tree>());
      case 3: return set(v.node.emplace<text_lines>());
      case 4: return set(v.node.emplace<name_chain>());
      default: return set(v.node.emplace<field>());
    }
  }
  void set(keyword& v) {
    choose(v.from, keyword::source::length);
    fill(v.offset, v.width);
  }
  void set(message_ends& v) {
    fill(v.seen, v.last_byte, v.last_two, v.sizes, v.shortest, v.longest, v.step, v.remainder,
         v.only_text);
  }
  void set(message_type& v) {
    fill(v.name, v.seen, v.shortest, v.longest, v.elements, v.confidence, v.evidence, v.ends);
    // Only the nesting of elements is limited, and not their number.
    if (rng_.chance(0.1)) v.elements.resize(70);
  }
  void set(format& v) {
    fill(v.version, v.is_text, v.order, v.type_selector.keywords, v.type_selector.types,
         v.type_selector.fallback, v.types, v.transitions, v.confidence, v.cut_short, v.evidence,
         v.ends, v.escapes);
  }
  void set(stage_report& v) {
    choose(v.stage, stage_id::validator);
    choose(v.state, stage_report::outcome::late);
    fill(v.reason, v.started, v.elapsed, v.predicted, v.expected, v.wanted);
  }
  void set(discovery_result& v) {
    choose(v.mode, quality_mode::accurate);
    fill(v.id.value, v.trace.high, v.trace.low, v.input.high, v.input.low, v.group, v.found.stats,
         v.found.grammar, v.found.parse, v.found.protocol, v.found.validity, v.stages, v.budget,
         v.elapsed, v.in_time, v.confidence);
  }

  seeded_rng& rng_;
  std::size_t depth_ = 0;
};

}  // namespace

discovery_result_ptr random_result(seeded_rng& random) {
  auto result = std::make_shared<discovery_result>();
  result_filler(random).fill(*result);
  return result;
}

bool is_same_result(const discovery_result& left, const discovery_result& right) {
  const auto members = [](const discovery_result& v) {
    return std::tie(v.id.value, v.trace.high, v.trace.low, v.input, v.group, v.mode, v.stages,
                    v.budget, v.elapsed, v.in_time, v.partial, v.confidence);
  };
  const auto is_same = [&](auto member) {
    const auto& first = left.found.*member;
    const auto& second = right.found.*member;
    return first && second ? *first == *second : first == second;
  };
  return members(left) == members(right) && is_same(&findings::stats) &&
         is_same(&findings::grammar) && is_same(&findings::parse) && is_same(&findings::protocol) &&
         is_same(&findings::validity);
}

}  // namespace troupe::chaos
