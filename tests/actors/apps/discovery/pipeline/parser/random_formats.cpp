#include "tests/actors/apps/discovery/pipeline/parser/random_formats.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/selection.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_parts.hpp"

namespace troupe::parser {

namespace {

using namespace build;  // NOLINT(google-build-using-namespace): the words of these tests

/// Makes random bodies for which `message_maker` can make messages. Therefore an element that ends
/// with its scope comes last.
class format_maker {
 public:
  explicit format_maker(std::mt19937_64& random) : random_(random) {}

  body make(int depth, bool ends_scope) {
    body elements;
    const auto count = 1 + below(random_, 4);
    for (std::uint64_t i = 0; i < count; ++i) add_middle(elements, depth);
    if (ends_scope) add_last(elements, depth);
    return elements;
  }

 private:
  static std::string name(const body& elements) {
    return concat({"e", std::to_string(elements.size())});
  }

  field number(const body& elements, std::uint32_t min_bytes = 1) {
    auto result = leaf(name(elements), fixed(min_bytes + below(random_, 9 - min_bytes)),
                       static_cast<field_kind>(below(random_, 17)));
    result.order = below(random_, 2) == 0 ? byte_order::big : byte_order::little;
    result.evidence = {"drawn \"at\" random: \\ \n"};
    return result;
  }

  /// Adds a number that the next element can refer to. Returns its index.
  std::uint32_t add_reference(body& elements, std::uint32_t min_bytes = 1) {
    elements.push_back({number(elements, min_bytes)});
    return static_cast<std::uint32_t>(elements.size() - 1);
  }

  std::string some_bytes(std::uint64_t count) {
    std::string result;
    for (std::uint64_t i = 0; i < count; ++i) result += static_cast<char>(random_());
    return result;
  }

  void add_middle(body& elements, int depth) {
    switch (below(random_, depth < 3 ? 10 : 7)) {
      case 0:
      case 1:
      case 2: elements.push_back({number(elements)}); break;
      case 3: {
        const auto length_index = add_reference(elements);
        const auto bias = static_cast<std::int64_t>(below(random_, 7)) - 3;
        elements.push_back({leaf(name(elements), counted(length_index, 1 + below(random_, 3), bias),
                                 field_kind::text)});
        break;
      }
      case 4:
        elements.push_back(
            {leaf(name(elements), until(some_bytes(1 + below(random_, 3))), field_kind::text)});
        break;
      case 5:
        elements.push_back(
            {leaf(name(elements), align(1 + below(random_, 8)), field_kind::padding)});
        break;
      case 6: elements.push_back({name_chain{name(elements), 0, {}}}); break;
      case 7: add_counted_list(elements, depth); break;
      case 8: add_marked_list(elements, depth); break;
      default: add_choice(elements, depth, false); break;
    }
  }

  void add_counted_list(body& elements, int depth) {
    const auto length_index = add_reference(elements, 2);
    const auto sized = below(random_, 2) == 0;
    auto items =
        repeated(name(elements), item(depth, false), sized ? counted(length_index) : inlined());
    if (!sized) items.count_field = length_index;
    elements.push_back({std::move(items)});
  }

  void add_marked_list(body& elements, int depth) {
    auto items = repeated(name(elements), item(depth, false));
    items.end_mark = static_cast<std::uint8_t>(random_());
    elements.push_back({std::move(items)});
  }

  body item(int depth, bool ends_scope) {
    auto elements = make(depth + 1, ends_scope);
    elements.insert(elements.begin(), {leaf("head", fixed(1))});
    shift_references(elements);
    return elements;
  }

  static void shift_references(body& elements) {
    for (auto& element : elements) {
      if (auto* f = std::get_if<field>(&element.node)) ++f->size.length_field;
      if (auto* l = std::get_if<list>(&element.node)) {
        ++l->size.length_field;
        if (l->count_field) ++*l->count_field;
      }
      if (auto* c = std::get_if<choice>(&element.node)) {
        ++c->size.length_field;
        ++c->on;
      }
    }
  }

  void add_choice(body& elements, int depth, bool ends_scope) {
    const auto key_index = add_reference(elements);
    const auto width = std::get<field>(elements[key_index].node).size.bytes;
    std::uint32_t size_index = 0;
    const auto has_own_scope = !ends_scope && below(random_, 2) == 0;
    if (has_own_scope) size_index = add_reference(elements, 2);
    choice result =
        choice_on(name(elements), key_index, {}, make(depth + 1, ends_scope || has_own_scope),
                  has_own_scope ? counted(size_index) : inlined());
    for (std::uint64_t i = 0; i < 1 + below(random_, 12); ++i)
      result.cases[some_bytes(below(random_, 8) == 0 ? width + 1 : width)] =
          make(depth + 1, ends_scope || has_own_scope);
    elements.push_back({std::move(result)});
  }

  void add_last(body& elements, int depth) {
    switch (below(random_, depth < 3 ? 8 : 6)) {
      case 0: elements.push_back({leaf(name(elements), rest(), field_kind::opaque)}); break;
      case 1:
        elements.push_back({leaf(name(elements), rest(3), field_kind::text)});
        elements.push_back({leaf(name(elements), fixed(3), field_kind::checksum)});
        break;
      case 2:
        elements.push_back({ber_tree{.name = name(elements), .confidence = 0, .evidence = {}}});
        break;
      case 3: {
        text_lines lines;
        lines.name = name(elements);
        lines.first_line = static_cast<text_lines::style>(below(random_, 5));
        lines.other_lines = static_cast<text_lines::style>(below(random_, 5));
        if (below(random_, 4) == 0) lines.separators = some_bytes(below(random_, 4));
        elements.push_back({std::move(lines)});
        break;
      }
      case 6: elements.push_back({repeated(name(elements), item(depth, false))}); break;
      case 7: add_choice(elements, depth, true); break;
      default: break;
    }
  }

  std::mt19937_64& random_;
};

/// Makes random messages that fit a format of `format_maker`.
class message_maker {
 public:
  explicit message_maker(std::mt19937_64& random) : random_(random) {}

  std::vector<std::uint8_t> make(const body& elements) {
    out_.clear();
    write(elements);
    return out_;
  }

 private:
  struct body_frame {
    const body& elements;
    std::size_t start;
    std::vector<std::size_t> begins;
  };

  void write(const body& elements) {
    body_frame frame{elements, out_.size(), {}};
    for (const auto& element : elements) {
      frame.begins.push_back(out_.size());
      std::visit([&](const auto& n) { write_node(n, frame); }, element.node);
    }
  }

  void random_bytes(std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) out_.push_back(static_cast<std::uint8_t>(random_()));
  }

  /// Writes a number into an earlier field.
  void patch(const body_frame& frame, std::uint32_t element_index, std::uint64_t value) {
    const auto& f = std::get<field>(frame.elements[element_index].node);
    for (std::uint32_t i = 0; i < f.size.bytes; ++i) {
      const auto byte_index = f.order == byte_order::big ? f.size.bytes - 1 - i : i;
      out_[frame.begins[element_index] + byte_index] = static_cast<std::uint8_t>(value >> (8 * i));
    }
  }

  void write_node(const field& f, const body_frame& frame) {
    using size_kind = size_rule::method;
    switch (f.size.kind) {
      case size_kind::fixed: random_bytes(f.size.bytes); break;
      case size_kind::rest: random_bytes(below(random_, 6)); break;
      case size_kind::align:
        while ((out_.size() - frame.start) % f.size.bytes != 0) out_.push_back(0);
        break;
      case size_kind::counted: {
        std::int64_t value = static_cast<std::int64_t>(below(random_, 8)) + 3;
        patch(frame, f.size.length_field, static_cast<std::uint64_t>(value));
        random_bytes(static_cast<std::uint64_t>(value * f.size.unit + f.size.bias));
        break;
      }
      case size_kind::until: {
        for (auto left = below(random_, 5); left > 0; --left) {
          const auto first = static_cast<std::uint8_t>(f.size.delimiter.front());
          const auto byte = static_cast<std::uint8_t>(random_());
          out_.push_back(byte == first ? static_cast<std::uint8_t>(first + 1) : byte);
        }
        out_.insert(out_.end(), f.size.delimiter.begin(), f.size.delimiter.end());
        break;
      }
      case size_kind::inlined: break;
    }
  }

  void write_node(const list& l, const body_frame& frame) {
    const auto begin = out_.size();
    const auto count = below(random_, 4);
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto first = out_.size();
      write(l.item);
      if (l.end_mark && out_[first] == *l.end_mark) ++out_[first];
    }
    if (l.end_mark) out_.push_back(*l.end_mark);
    if (l.count_field) patch(frame, *l.count_field, count);
    if (l.size.kind == size_rule::method::counted)
      patch(frame, l.size.length_field, out_.size() - begin);
  }

  void write_node(const choice& c, const body_frame& frame) {
    const auto key_offset = frame.begins[c.on];
    const auto width = std::get<field>(frame.elements[c.on].node).size.bytes;
    auto listed_case = c.cases.begin();
    std::advance(listed_case, static_cast<std::ptrdiff_t>(below(random_, c.cases.size())));
    if (listed_case->first.size() == width && below(random_, 4) != 0)
      std::copy(listed_case->first.begin(), listed_case->first.end(),
                out_.begin() + static_cast<std::ptrdiff_t>(key_offset));
    const auto key = out_.begin() + static_cast<std::ptrdiff_t>(key_offset);
    const auto found = c.cases.find(std::string(key, key + width));
    const auto begin = out_.size();
    write(found == c.cases.end() ? c.otherwise : found->second);
    if (c.size.kind == size_rule::method::counted)
      patch(frame, c.size.length_field, out_.size() - begin);
  }

  void write_node(const ber_tree& /*b*/, const body_frame& /*context*/) {
    for (auto left = below(random_, 3); left > 0; --left) write_ber(0);
  }

  void write_ber(int depth) {
    constexpr std::array<std::uint8_t, 8> tags{0x02, 0x03, 0x04, 0x30, 0xa0, 0x1f, 0x7f, 0x23};
    const auto tag = tags[below(random_, depth < 3 ? 8 : 3)];
    out_.push_back(tag);
    if ((tag & 0x1f) == 0x1f) out_.insert(out_.end(), {0x85, 0x12});
    const auto form = below(random_, 4);
    out_.push_back(static_cast<std::uint8_t>(form == 0 ? 0x82 : form == 1 ? 0x84 : 0));
    const auto length_at = out_.size();
    out_.resize(length_at + (form == 0 ? 2 : form == 1 ? 4 : 0));
    const auto begin = out_.size();
    if ((tag & 0x20) != 0)
      for (auto left = below(random_, 3); left > 0; --left) write_ber(depth + 1);
    else
      random_bytes(below(random_, 5));
    const auto size = static_cast<std::uint8_t>(std::min<std::size_t>(out_.size() - begin, 0x7f));
    out_.resize(begin + size);
    out_[begin - 1] = size;
  }

  void write_node(const text_lines& /*t*/, const body_frame& /*context*/) {
    constexpr std::string_view letters = "ab \t:;=\r\n\xff";
    for (auto left = below(random_, 40); left > 0; --left)
      out_.push_back(static_cast<std::uint8_t>(letters[below(random_, letters.size())]));
  }

  void write_node(const name_chain& /*n*/, const body_frame& /*context*/) {
    for (auto left = below(random_, 3); left > 0; --left) {
      const auto size = 1 + below(random_, 5);
      out_.push_back(static_cast<std::uint8_t>(size));
      random_bytes(size);
    }
    if (below(random_, 2) == 0)
      out_.push_back(0);
    else
      out_.insert(out_.end(), {static_cast<std::uint8_t>(0xc0 | (random_() & 0x3f)), 12});
  }

  std::mt19937_64& random_;
  std::vector<std::uint8_t> out_;
};

}  // namespace

random_case make_random_case(std::uint64_t seed, std::size_t messages) {
  std::mt19937_64 random(seed);
  random_case result;
  const auto types = 1 + below(random, 4);
  for (std::uint64_t i = 0; i < types; ++i) {
    message_type type;
    type.name = concat({"t", std::to_string(i)});
    type.elements = format_maker(random).make(0, true);
    result.message_format.types.push_back(std::move(type));
  }
  for (auto left = below(random, 3); left > 0; --left)
    result.message_format.type_selector.keywords.push_back(random_keyword(random));
  result.message_format.type_selector.fallback = below(random, types);

  message_maker maker(random);
  std::vector<std::uint32_t> expected_types;
  for (std::size_t i = 0; i < messages; ++i) {
    std::vector<std::string> tuple(result.message_format.type_selector.keywords.size());
    const auto type = below(random, types);
    random_case::sample sample{maker.make(result.message_format.types[type].elements),
                               static_cast<direction>(below(random, 2))};
    for (std::size_t k = 0; k < tuple.size(); ++k)
      keyword_value(result.message_format.type_selector.keywords[k], sample.bytes, sample.dir,
                    tuple[k]);
    if (below(random, 4) == 0) tuple.resize(below(random, tuple.size() + 1));
    result.message_format.type_selector.types.emplace(std::move(tuple), type);
    result.samples.push_back(std::move(sample));
    expected_types.push_back(static_cast<std::uint32_t>(type));
  }
  // A longer tuple of a later message can select another type for an earlier message. Such messages
  // are left out.
  std::vector<std::string> scratch;
  std::vector<random_case::sample> fitting;
  for (std::size_t i = 0; i < result.samples.size(); ++i) {
    auto& sample = result.samples[i];
    if (select_type(result.message_format.type_selector, sample.bytes, sample.dir, scratch).type ==
        expected_types[i])
      fitting.push_back(std::move(sample));
  }
  result.samples = std::move(fitting);
  return result;
}

std::vector<std::uint8_t> mutated(std::vector<std::uint8_t> bytes, std::mt19937_64& random) {
  const auto byte = [&random] { return static_cast<std::uint8_t>(random()); };
  for (auto left = 1 + below(random, 3); left > 0; --left) {
    const auto position =
        static_cast<std::ptrdiff_t>(bytes.empty() ? 0 : below(random, bytes.size()));
    switch (below(random, 4)) {
      case 0: bytes.insert(bytes.begin() + position, byte()); break;
      case 1: bytes.resize(static_cast<std::size_t>(position)); break;
      case 2: bytes.push_back(byte()); break;
      default:
        if (!bytes.empty()) bytes[static_cast<std::size_t>(position)] = byte();
    }
  }
  return bytes;
}

}  // namespace troupe::parser
