#include <troupe/discovery/stored_format.hpp>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>

#include <google/protobuf/util/json_util.h>

#include <utility>

#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "messages/discovery.pb.h"

namespace troupe::wire {
namespace {

/// Converts a Protobuf Format part by part. Keeps the first problem, with the path of the part.
class format_reader {
 public:
  explicit format_reader(std::string path) : path_(std::move(path)) {}

  result<format> read(const Format& proto) {
    format out;
    out.version = proto.version();
    out.is_text = proto.is_text();
    out.order = enum_value<byte_order>(proto.order(), Order::little, "order");
    convert(out.type_selector, proto.selector());
    for (int i = 0; i < proto.types_size(); ++i) {
      const path_segment segment(*this, "types", i);
      convert(out.types.emplace_back(), proto.types(i));
    }
    for (const auto& step : proto.transitions())
      out.transitions.push_back({step.from(), step.to(), step.seen()});
    out.confidence = proto.confidence();
    out.cut_short = proto.cut_short();
    copy_evidence(out.evidence, proto.evidence());
    convert(out.ends, proto.ends());
    if (proto.has_escapes()) convert(out.escapes.emplace(), proto.escapes());
    if (!problem_.empty()) return error{errc::bad_input, problem_};
    if (auto format_error = parser::check_format(out))
      return error{errc::bad_input, path_ + ": " + format_error.text};
    for (const auto& step : out.transitions)
      if (step.from >= out.types.size() || step.to >= out.types.size())
        return error{errc::bad_input, path_ + ".transitions: a type does not exist"};
    if (!proto.identity().empty() &&
        proto.identity() != to_string(formats::identity_of(out, file_version_)))
      return error{errc::bad_input,
                   path_ + ".identity does not fit the format: it was changed, or cut. Remove " +
                       "the identity if the change is meant"};
    return out;
  }

 private:
  /// Extends the path for error messages for as long as this object exists.
  class path_segment {
   public:
    path_segment(format_reader& reader, std::string_view name, int index = -1)
        : reader_(reader), parent_size_(reader.path_.size()) {
      reader_.path_.append(".").append(name);
      if (index >= 0) reader_.path_.append("[").append(std::to_string(index)).append("]");
    }
    path_segment(const path_segment&) = delete;
    path_segment& operator=(const path_segment&) = delete;
    ~path_segment() { reader_.path_.resize(parent_size_); }

   private:
    format_reader& reader_;
    std::size_t parent_size_;
  };

  void fail(std::string_view name, std::string_view reason) {
    if (!problem_.empty()) return;
    problem_.append(path_).append(".").append(name).append(" ").append(reason);
  }

  /// Both enums list the same values in the same order. Protobuf reserves 0 for "unspecified".
  template <class Plain>
  Plain enum_value(int number, int last, std::string_view name) {
    if (number >= 1 && number <= last) return static_cast<Plain>(number - 1);
    fail(name, number == 0 ? "is missing" : "has an unknown value");
    return {};
  }

  std::string hex_bytes(const std::string& hex, std::string_view name) {
    std::size_t error_offset = 0;
    if (auto read = from_hex(hex, error_offset)) return *std::move(read);
    fail(name, "is not hexadecimal, at character " + std::to_string(error_offset + 1));
    return {};
  }

  template <class Repeated>
  static void copy_evidence(std::vector<std::string>& out, const Repeated& lines) {
    out.assign(lines.begin(), lines.end());
  }

  template <class Repeated>
  void copy_values(std::vector<known_value>& out, const Repeated& proto_values,
                   std::string_view name) {
    for (const auto& value : proto_values)
      out.push_back({hex_bytes(value.hex(), name), value.seen()});
  }

  double checked_probability(double probability) {
    if (!(probability >= 0 && probability <= 1)) fail("unlisted", "is no chance, 0 to 1");
    return probability;
  }

  static known_size size_of(const Ends::KnownSize& size) { return {size.bytes(), size.seen()}; }

  void convert(message_ends& out, const Ends& proto) {
    out.seen = proto.seen();
    copy_values(out.last_byte, proto.last_byte(), "ends.last_byte");
    copy_values(out.last_two, proto.last_two(), "ends.last_two");
    for (const auto& size : proto.sizes()) out.sizes.push_back(size_of(size));
    out.shortest = size_of(proto.shortest());
    out.longest = size_of(proto.longest());
    out.step = proto.step() == 0 ? 1 : proto.step();
    out.remainder = proto.remainder();
    out.only_text = proto.only_text();
  }

  void convert(selector& out, const Selector& proto) {
    for (int i = 0; i < proto.keywords_size(); ++i) {
      const auto& word = proto.keywords(i);
      const path_segment segment(*this, "selector.keywords", i);
      out.keywords.push_back(
          {enum_value<keyword::source>(word.source(), Selector::Keyword::length, "source"),
           word.offset(), word.width()});
    }
    for (int i = 0; i < proto.entries_size(); ++i) {
      const path_segment segment(*this, "selector.entries", i);
      std::vector<std::string> tuple;
      for (const auto& hex : proto.entries(i).hex()) tuple.push_back(hex_bytes(hex, "hex"));
      if (!out.types.emplace(std::move(tuple), proto.entries(i).type()).second)
        fail("hex", "stands there twice");
    }
    out.fallback = proto.fallback();
  }

  void convert(message_type& out, const MessageType& proto) {
    out.name = proto.name();
    out.seen = proto.seen();
    out.shortest = proto.shortest();
    out.longest = proto.longest();
    convert_elements(out.elements, proto.elements(), "elements");
    out.confidence = proto.confidence();
    copy_evidence(out.evidence, proto.evidence());
    convert(out.ends, proto.ends());
  }

  template <class Repeated>
  void convert_elements(body& out, const Repeated& proto_elements, std::string_view name) {
    // `check` rejects formats that are nested deeper. Reading stops here, so that the stack stays
    // small.
    if (++depth_ > parser::format_limit::depth + 1)
      return fail(name, "is nested too deep: the limit is " +
                            std::to_string(parser::format_limit::depth) + " levels");
    for (int i = 0; i < proto_elements.size(); ++i) {
      const path_segment segment(*this, name, i);
      convert(out.emplace_back(), proto_elements.Get(i));
    }
    --depth_;
  }

  void convert(element& out, const Element& proto) {
    switch (proto.node_case()) {
      case Element::kField: return convert(out.node.emplace<field>(), proto.field());
      case Element::kList: return convert(out.node.emplace<list>(), proto.list());
      case Element::kChoice: return convert(out.node.emplace<choice>(), proto.choice());
      case Element::kBerTree: return convert(out.node.emplace<ber_tree>(), proto.ber_tree());
      case Element::kTextLines: return convert(out.node.emplace<text_lines>(), proto.text_lines());
      case Element::kNameChain:
        return convert_named(out.node.emplace<name_chain>(), proto.name_chain());
      case Element::NODE_NOT_SET: break;
    }
    fail("node", "is missing: an element is a field, a list, a choice ...");
  }

  void convert(ber_tree& out, const BerTree& proto) {
    convert_named(out, proto);
    copy_values(out.tags, proto.tags(), "tags");
    if (proto.has_unlisted()) out.unlisted = checked_probability(proto.unlisted());
  }

  template <class Out, class Proto>
  static void convert_named(Out& out, const Proto& proto) {
    out.name = proto.name();
    out.confidence = proto.confidence();
    copy_evidence(out.evidence, proto.evidence());
  }

  void convert(size_rule& out, const SizeRule& proto) {
    out.kind = enum_value<size_rule::method>(proto.how(), SizeRule::inlined, "size.how");
    out.bytes = proto.bytes();
    out.length_field = proto.length_field();
    if (out.kind == size_rule::method::counted) {
      out.unit = proto.unit();
      out.bias = proto.bias();
    }
    out.delimiter = hex_bytes(proto.delimiter_hex(), "size.delimiter_hex");
    out.excludes_delimiter = proto.excludes_delimiter();
  }

  void convert(field& out, const Field& proto) {
    convert_named(out, proto);
    out.kind = enum_value<field_kind>(proto.kind(), FieldKind::padding, "kind");
    convert(out.size, proto.size());
    out.order = enum_value<byte_order>(proto.order(), Order::little, "order");
    copy_values(out.values, proto.values(), "values");
    if (proto.has_unlisted()) out.unlisted = checked_probability(proto.unlisted());
    if (proto.has_minimum()) out.minimum = proto.minimum();
    if (proto.has_maximum()) out.maximum = proto.maximum();
    if (proto.has_step()) out.step = proto.step();
    if (proto.has_measures()) {
      const auto& relation = proto.measures();
      out.measures =
          length_relation{.covered = enum_value<length_relation::covers>(
                              relation.covers(), LengthRelation::items, "measures.covers"),
                          .target = relation.target(),
                          .unit = relation.unit(),
                          .bias = relation.bias()};
    }
    if (proto.has_sums()) convert(out.sums.emplace(), proto.sums());
    if (proto.has_number()) convert(out.number, proto.number());
    out.meaning = proto.meaning();
  }

  void convert(number_format& out, const NumberFormat& proto) {
    out.written =
        enum_value<number_format::digits>(proto.written(), NumberFormat::decimal, "number.written");
    out.is_signed = proto.is_signed();
    if (proto.has_factor()) out.factor = proto.factor();
    out.bias = proto.bias();
  }

  void convert(checksum_relation& out, const ChecksumRelation& proto) {
    if (const auto named = formats::checksum_of_version_1(proto.algorithm());
        named && proto.bits() == 0) {
      file_version_ = 1;  // It differs from version 2 only in its checksums.
      out = *named;
      out.from = proto.from();
      out.skip_at_end = proto.skip_at_end();
      return;
    }
    out = {.kind = value_named(proto.algorithm(), checksum_relation::algorithm::backward_digest,
                               "sums.algorithm"),
           .from = proto.from(),
           .skip_at_end = proto.skip_at_end(),
           .bits = proto.bits(),
           .polynomial = proto.polynomial(),
           .init = proto.init(),
           .reflected = proto.reflected(),
           .final_xor = proto.final_xor(),
           .negated = proto.sign() < 0,
           .modulus = proto.modulus(),
           .written =
               value_named(proto.written(), checksum_relation::encoding::high_bits, "sums.written"),
           .ends_at_field = proto.ends_at_field(),
           .unsent_zeros = static_cast<std::uint8_t>(proto.unsent_zeros()),
           .crc_bits = static_cast<std::uint8_t>(proto.crc_bits()),
           .crc_shift = static_cast<std::uint8_t>(proto.crc_shift())};
    if (proto.crc_bits() != out.crc_bits) fail("sums.crc_bits", "is too large: the limit is 255");
    if (proto.crc_shift() != out.crc_shift)
      fail("sums.crc_shift", "is too large: the limit is 255");
    if (proto.unsent_zeros() != out.unsent_zeros)
      fail("sums.unsent_zeros", "is too large: the limit is 255");
  }

  void convert(escaping& out, const Escaping& proto) {
    if (proto.mark() > 255) fail("escapes.mark", "is no byte");
    out.mark = static_cast<std::uint8_t>(proto.mark());
    const auto codes = hex_bytes(proto.codes_hex(), "escapes.codes_hex");
    const auto replacements = hex_bytes(proto.replacements_hex(), "escapes.replacements_hex");
    if (codes.size() != replacements.size())
      return fail("escapes", "needs one replacement for each code");
    for (std::size_t i = 0; i < codes.size(); ++i)
      out.replacements.emplace(codes[i], replacements[i]);
  }

  template <class Enum>
  Enum value_named(const std::string& text, Enum last, std::string_view name) {
    for (int number = 0; number <= static_cast<int>(last); ++number)
      if (to_string(static_cast<Enum>(number)) == text) return static_cast<Enum>(number);
    fail(name, "is unknown: " + text);
    return last;
  }

  void convert(list& out, const List& proto) {
    convert_named(out, proto);
    convert_elements(out.item, proto.item(), "item");
    convert(out.size, proto.size());
    if (proto.has_count_field()) out.count_field = proto.count_field();
    if (!proto.has_end_mark()) return;
    if (proto.end_mark() > 255) fail("end_mark", "is no byte");
    out.end_mark = static_cast<std::uint8_t>(proto.end_mark());
  }

  void convert(choice& out, const Choice& proto) {
    out.name = proto.name();
    out.on = proto.on();
    for (int i = 0; i < proto.cases_size(); ++i) {
      const path_segment segment(*this, "cases", i);
      const auto [entry, is_new] = out.cases.try_emplace(hex_bytes(proto.cases(i).hex(), "hex"));
      if (!is_new) fail("hex", "stands there twice");
      convert_elements(entry->second, proto.cases(i).body(), "body");
    }
    convert_elements(out.otherwise, proto.otherwise(), "otherwise");
    convert(out.size, proto.size());
  }

  void convert(text_lines& out, const TextLines& proto) {
    convert_named(out, proto);
    out.first_line =
        enum_value<text_lines::style>(proto.first_line(), TextLines::named, "first_line");
    out.other_lines =
        enum_value<text_lines::style>(proto.other_lines(), TextLines::named, "other_lines");
    out.separators = hex_bytes(proto.separators_hex(), "separators_hex");
  }

  std::string path_;
  std::string problem_;
  std::uint32_t depth_ = 0;
  std::uint32_t file_version_ = 2;
};

// A newer file may have names that this release does not know, so its version is looked for without them.
error parse_response(std::string_view json, DiscoverResponse& response) {
  namespace util = google::protobuf::util;
  const auto status = util::JsonStringToMessage({json.data(), json.size()}, &response);
  util::JsonParseOptions lenient;
  lenient.ignore_unknown_fields = true;
  if (status.ok() ||
      util::JsonStringToMessage({json.data(), json.size()}, &response, lenient).ok()) {
    for (const auto& group : response.results()) {
      const auto version = group.result().format().file_version();
      if (version <= formats::format_file_version) continue;
      return {errc::bad_input,
              "the file has version " + std::to_string(version) + ", and this release reads 1 to " +
                  std::to_string(formats::format_file_version) + ": use the release that wrote it"};
    }
  }
  if (status.ok()) return {};
  return {errc::bad_input,
          "no format as `troupe discover --format json` writes it for one input: " +
              clean_text(std::string(status.message().data(), status.message().size()))};
}

}  // namespace
}  // namespace troupe::wire

namespace troupe {

result<std::vector<stored_format>> read_formats(std::string_view json) {
  if (auto error = check_json_limits(json, report_limits)) return error;
  wire::DiscoverResponse response;
  if (auto error = wire::parse_response(json, response)) return error;
  std::vector<stored_format> found;
  for (int i = 0; i < response.results_size(); ++i) {
    const auto& group_result = response.results(i);
    if (!group_result.result().has_format()) continue;
    auto read = wire::format_reader("results[" + std::to_string(i) + "].result.format")
                    .read(group_result.result().format());
    if (!read) return read.error();
    found.push_back({group_result.group().name(), *std::move(read)});
  }
  if (found.empty()) return error{errc::bad_input, "there is no format in it"};
  return found;
}

}  // namespace troupe
