#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>

#include <type_traits>

#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

// Both enums list the same values in the same order. Protobuf reserves 0 for "unspecified".
template <class Proto, class Plain>
Proto shifted(Plain plain) {
  return static_cast<Proto>(static_cast<int>(plain) + 1);
}
static_assert(static_cast<int>(field_kind::padding) + 1 == FieldKind::padding);
static_assert(static_cast<int>(size_rule::method::inlined) + 1 == SizeRule::inlined);
static_assert(static_cast<int>(length_relation::covers::items) + 1 == LengthRelation::items);
static_assert(static_cast<int>(text_lines::style::named) + 1 == TextLines::named);
static_assert(static_cast<int>(keyword::source::length) + 1 == Selector::Keyword::length);
static_assert(static_cast<int>(number_format::digits::decimal) + 1 == NumberFormat::decimal);

template <class Out>
void add_evidence(Out& out, const std::vector<std::string>& evidence) {
  for (const auto& line : evidence) out.add_evidence(clean_text(line));
}

template <class Repeated>
void fill_values(Repeated& out, const std::vector<known_value>& values) {
  for (const auto& value : values) {
    auto& added = *out.Add();
    added.set_hex(to_hex(value.bytes));
    added.set_seen(value.seen);
  }
}

void fill(SizeRule& out, const size_rule& rule) {
  out.set_how(shifted<SizeRule::How>(rule.kind));
  out.set_bytes(rule.bytes);
  if (rule.kind == size_rule::method::counted) {
    out.set_length_field(rule.length_field);
    out.set_unit(rule.unit);
    out.set_bias(rule.bias);
  }
  out.set_delimiter_hex(to_hex(rule.delimiter));
  out.set_excludes_delimiter(rule.excludes_delimiter);
}

void fill(ChecksumRelation& out, const checksum_relation& rule) {
  out.set_algorithm(std::string(to_string(rule.kind)));
  out.set_from(rule.from);
  out.set_skip_at_end(rule.skip_at_end);
  out.set_name(parser::checksum_name(rule));
  out.set_bits(rule.bits);
  out.set_polynomial(rule.polynomial);
  out.set_init(rule.init);
  out.set_reflected(rule.reflected);
  out.set_final_xor(rule.final_xor);
  if (rule.negated) out.set_sign(-1);
  if (rule.modulus != 0) out.set_modulus(rule.modulus);
  out.set_written(std::string(to_string(rule.written)));
  if (rule.ends_at_field) out.set_ends_at_field(true);
  if (rule.unsent_zeros > 0) out.set_unsent_zeros(rule.unsent_zeros);
  if (rule.crc_bits == 0) return;
  out.set_crc_bits(rule.crc_bits);
  out.set_crc_shift(rule.crc_shift);
}

void fill(NumberFormat& out, const number_format& number) {
  out.set_written(shifted<NumberFormat::Digits>(number.written));
  out.set_is_signed(number.is_signed);
  out.set_factor(number.factor);
  out.set_bias(number.bias);
}

void fill(Escaping& out, const escaping& escapes) {
  out.set_mark(escapes.mark);
  for (const auto& [code, replacement] : escapes.replacements) {
    append_hex(*out.mutable_codes_hex(), code);
    append_hex(*out.mutable_replacements_hex(), replacement);
  }
}

void fill(Field& out, const field& field) {
  out.set_name(clean_text(field.name));
  out.set_kind(shifted<FieldKind::Value>(field.kind));
  fill(*out.mutable_size(), field.size);
  out.set_order(shifted<Order::Value>(field.order));
  fill_values(*out.mutable_values(), field.values);
  if (field.unlisted) out.set_unlisted(*field.unlisted);
  if (field.minimum) out.set_minimum(*field.minimum);
  if (field.maximum) out.set_maximum(*field.maximum);
  if (field.measures) {
    auto& measures = *out.mutable_measures();
    measures.set_covers(shifted<LengthRelation::Covers>(field.measures->covered));
    measures.set_target(field.measures->target);
    measures.set_unit(field.measures->unit);
    measures.set_bias(field.measures->bias);
  }
  if (field.sums) fill(*out.mutable_sums(), *field.sums);
  if (field.number != number_format{}) fill(*out.mutable_number(), field.number);
  out.set_meaning(clean_text(field.meaning));
  if (field.step) out.set_step(*field.step);
  out.set_confidence(field.confidence);
  add_evidence(out, field.evidence);
}

void fill(Ends::KnownSize& out, const known_size& size) {
  out.set_bytes(size.bytes);
  out.set_seen(size.seen);
}

void fill(Ends& out, const message_ends& ends) {
  out.set_seen(ends.seen);
  fill_values(*out.mutable_last_byte(), ends.last_byte);
  fill_values(*out.mutable_last_two(), ends.last_two);
  for (const auto& size : ends.sizes) fill(*out.add_sizes(), size);
  fill(*out.mutable_shortest(), ends.shortest);
  fill(*out.mutable_longest(), ends.longest);
  out.set_step(ends.step);
  out.set_remainder(ends.remainder);
  out.set_only_text(ends.only_text);
}

void fill(Element& out, const element& element);

template <class Repeated>
void fill_body(Repeated& out, const body& elements) {
  for (const auto& element : elements) fill(*out.Add(), element);
}

void fill(List& out, const list& list) {
  out.set_name(clean_text(list.name));
  fill_body(*out.mutable_item(), list.item);
  fill(*out.mutable_size(), list.size);
  if (list.count_field) out.set_count_field(*list.count_field);
  if (list.end_mark) out.set_end_mark(*list.end_mark);
  out.set_confidence(list.confidence);
  add_evidence(out, list.evidence);
}

void fill(Choice& out, const choice& choice) {
  out.set_name(clean_text(choice.name));
  out.set_on(choice.on);
  for (const auto& [value, elements] : choice.cases) {
    auto& added = *out.add_cases();
    added.set_hex(to_hex(value));
    fill_body(*added.mutable_body(), elements);
  }
  fill_body(*out.mutable_otherwise(), choice.otherwise);
  fill(*out.mutable_size(), choice.size);
}

template <class Out, class Node>
void fill_named(Out& out, const Node& node) {
  out.set_name(clean_text(node.name));
  out.set_confidence(node.confidence);
  add_evidence(out, node.evidence);
}

void fill(BerTree& out, const ber_tree& tree) {
  fill_named(out, tree);
  fill_values(*out.mutable_tags(), tree.tags);
  if (tree.unlisted) out.set_unlisted(*tree.unlisted);
}

void fill(TextLines& out, const text_lines& lines) {
  fill_named(out, lines);
  out.set_first_line(shifted<TextLines::Style>(lines.first_line));
  out.set_other_lines(shifted<TextLines::Style>(lines.other_lines));
  out.set_separators(clean_text(lines.separators));
  out.set_separators_hex(to_hex(lines.separators));
}

// There is one overload for each alternative, so that a new kind of element does not compile until
// it has one.
struct element_writer {
  Element& out;
  void operator()(const field& field) const { fill(*out.mutable_field(), field); }
  void operator()(const list& list) const { fill(*out.mutable_list(), list); }
  void operator()(const choice& choice) const { fill(*out.mutable_choice(), choice); }
  void operator()(const ber_tree& tree) const { fill(*out.mutable_ber_tree(), tree); }
  void operator()(const text_lines& lines) const { fill(*out.mutable_text_lines(), lines); }
  void operator()(const name_chain& chain) const { fill_named(*out.mutable_name_chain(), chain); }
};

void fill(Element& out, const element& element) { std::visit(element_writer{out}, element.node); }

void fill(MessageType& out, const message_type& type) {
  fill_named(out, type);
  out.set_seen(type.seen);
  out.set_shortest(type.shortest);
  out.set_longest(type.longest);
  fill_body(*out.mutable_elements(), type.elements);
  fill(*out.mutable_ends(), type.ends);
}

void fill(Selector& out, const selector& selector) {
  for (const auto& word : selector.keywords) {
    auto& added = *out.add_keywords();
    added.set_source(shifted<Selector::Keyword::Source>(word.from));
    added.set_offset(word.offset);
    added.set_width(word.width);
  }
  for (const auto& [values, type] : selector.types) {
    auto& added = *out.add_entries();
    for (const auto& value : values) added.add_hex(to_hex(value));
    added.set_type(type);
  }
  out.set_fallback(selector.fallback);
}

}  // namespace

void fill(Format& out, const format& format) {
  out.set_version(format.version);
  out.set_is_text(format.is_text);
  out.set_order(shifted<Order::Value>(format.order));
  fill(*out.mutable_selector(), format.type_selector);
  for (const auto& type : format.types) fill(*out.add_types(), type);
  for (const auto& step : format.transitions) {
    auto& added = *out.add_transitions();
    added.set_from(step.from);
    added.set_to(step.to);
    added.set_seen(step.seen);
  }
  out.set_confidence(format.confidence);
  out.set_cut_short(format.cut_short);
  add_evidence(out, format.evidence);
  // Release 0.2.0 rejects names that it does not know, and can read version 2.
  if (const auto version = formats::file_version_of(format); version > 2)
    out.set_file_version(version);
  out.set_identity(to_string(formats::identity_of(format)));
  fill(*out.mutable_ends(), format.ends);
  if (format.escapes) fill(*out.mutable_escapes(), *format.escapes);
}

}  // namespace troupe::wire
