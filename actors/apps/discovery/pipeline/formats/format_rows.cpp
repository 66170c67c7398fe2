#include "actors/apps/discovery/pipeline/formats/format_rows.hpp"

#include <troupe/support/hex.hpp>

#include <utility>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::formats {

namespace {

using size_kind = size_rule::method;

std::string name_of(const element& element) {
  return std::visit([](const auto& node) { return node.name; }, element.node);
}

/// Describes an element that a size refers to. Its name is left out, because it changes with the
/// elements before it.
std::string text_without_name(const element& element) {
  const auto* f = std::get_if<field>(&element.node);
  if (f == nullptr) return "element";
  std::string text(to_string(f->kind));
  return text.append(" of ").append(std::to_string(f->size.bytes));
}

std::string width_of(const size_rule& rule, const std::string& counted_by) {
  const auto bytes = std::to_string(rule.bytes);
  switch (rule.kind) {
    case size_kind::fixed: return bytes;
    case size_kind::rest: return rule.bytes == 0 ? "rest" : "rest - " + bytes;
    case size_kind::counted: return parser::scaled(counted_by, rule.unit, rule.bias);
    case size_kind::until:
      return (rule.excludes_delimiter ? "before " : "to ") + to_hex(rule.delimiter);
    case size_kind::align: return "to multiple of " + bytes;
    case size_kind::inlined: break;
  }
  return "";
}

std::string relation_text(const length_relation& relation, const std::string& target) {
  using covers = length_relation::covers;
  std::string covered;
  switch (relation.covered) {
    case covers::message: covered = "bytes of the message"; break;
    case covers::rest: covered = "bytes that follow"; break;
    case covers::element: covered.append("bytes of ").append(target); break;
    case covers::items: covered.append("items of ").append(target); break;
  }
  return parser::scaled("value", relation.unit, relation.bias).append(" = ").append(covered);
}

bool has_order(const field& f) {
  const bool is_number = parser::is_integer_kind(f.kind) || f.kind == field_kind::real;
  return is_number && f.size.kind == size_kind::fixed && f.size.bytes > 1;
}

class row_writer {
 public:
  std::vector<format_row> write(const body& elements) {
    write_body(elements, 0);
    return std::move(rows_);
  }

 private:
  void write_body(const body& elements, std::uint32_t depth) {
    for (const auto& element : elements)
      std::visit([&](const auto& node) { this->write_node(node, elements, depth); }, element.node);
  }

  /// Adds a row and advances the offset by `size`. `nullopt` means that the size differs between
  /// messages, so that the following rows have no offset.
  format_row& add(std::string name, std::string_view kind, std::uint32_t depth,
                  std::optional<std::uint32_t> size) {
    format_row row;
    row.name = std::move(name);
    row.kind = kind;
    row.depth = depth;
    row.offset = offset_;
    if (offset_ && size)
      offset_ = *offset_ + *size;
    else
      offset_.reset();
    rows_.push_back(std::move(row));
    return rows_.back();
  }

  static void set_width(format_row& row, const size_rule& rule, const body& elements) {
    const bool refers = rule.kind == size_kind::counted && rule.length_field < elements.size();
    row.width = width_of(rule, refers ? name_of(elements[rule.length_field]) : "");
    row.shape = row.kind + ' ' +
                width_of(rule, refers ? text_without_name(elements[rule.length_field]) : "") + ' ' +
                row.order;
  }

  void write_node(const field& f, const body& elements, std::uint32_t depth) {
    const bool fixed = f.size.kind == size_kind::fixed;
    auto& row =
        add(f.name, to_string(f.kind), depth, fixed ? std::optional(f.size.bytes) : std::nullopt);
    if (has_order(f)) row.order = f.order == byte_order::big ? "big" : "little";
    if (f.number.is_signed) row.kind.insert(0, "signed ");
    set_width(row, f.size, elements);
    if (f.number.written != number_format::digits::binary)
      row.shape.append(" digits ").append(std::to_string(static_cast<int>(f.number.written)));
    row.shape.append(parser::scale_text(f.number));
    if (f.measures) {
      const bool exists = f.measures->target < elements.size();
      row.relation =
          relation_text(*f.measures, exists ? name_of(elements[f.measures->target]) : "");
      row.shape.append(" ").append(relation_text(*f.measures, "it"));
    }
    if (f.sums) {
      row.relation.append(parser::describe(*f.sums));
      row.shape.append(" ").append(row.relation);
    }
    row.source = &f;
    row.values = &f.values;
    row.confidence = f.confidence;
    row.evidence = &f.evidence;
  }

  void write_node(const list& l, const body& elements, std::uint32_t depth) {
    auto& row = add(l.name, "list", depth, std::nullopt);
    set_width(row, l.size, elements);
    if (l.count_field && *l.count_field < elements.size()) {
      row.relation.append(name_of(elements[*l.count_field])).append(" items");
      row.shape.append(" counted by ").append(text_without_name(elements[*l.count_field]));
    }
    if (l.end_mark) {
      row.relation.append("ends with the byte ").append(std::to_string(*l.end_mark));
      row.shape.append(" ").append(row.relation);
    }
    row.confidence = l.confidence;
    row.evidence = &l.evidence;
    write_body(l.item, depth + 1);
    offset_.reset();
  }

  void write_node(const choice& c, const body& elements, std::uint32_t depth) {
    auto& row = add(c.name, "choice", depth, std::nullopt);
    if (c.on < elements.size()) row.relation.append("by ").append(name_of(elements[c.on]));
    set_width(row, c.size, elements);
    for (const auto& [key, picked] : c.cases) {
      auto& heading = add(parser::shown_bytes(key), "case", depth + 1, std::nullopt);
      heading.shape.append("case ").append(to_hex(key));
      write_body(picked, depth + 2);
    }
    add("others", "case", depth + 1, std::nullopt).shape = "case others";
    write_body(c.otherwise, depth + 2);
    offset_.reset();
  }

  format_row& add_described(std::string_view kind, const std::string& name, double confidence,
                            const std::vector<std::string>& evidence, std::uint32_t depth) {
    auto& row = add(name, kind, depth, std::nullopt);
    row.shape = kind;
    row.confidence = confidence;
    row.evidence = &evidence;
    return row;
  }

  void write_node(const ber_tree& b, const body& /*elements*/, std::uint32_t depth) {
    add_described("BER tree", b.name, b.confidence, b.evidence, depth).values = &b.tags;
  }

  void write_node(const text_lines& t, const body& /*elements*/, std::uint32_t depth) {
    const auto style_text = [](text_lines::style style) -> std::string_view {
      using enum text_lines::style;
      switch (style) {
        case whole: return "whole";
        case words: return "first word and rest";
        case delimited: return "cut at separators";
        case named: return "name: value in one, others cut at separators";
        case rest: break;
      }
      return "the rest of the text";
    };
    add_described("text lines", t.name, t.confidence, t.evidence, depth);
    auto& row = rows_.back();
    row.relation.append("first line: ").append(style_text(t.first_line));
    row.relation.append("; others: ").append(style_text(t.other_lines));
    row.shape.append(" ").append(row.relation).append(" ").append(to_hex(t.separators));
  }

  void write_node(const name_chain& n, const body& /*elements*/, std::uint32_t depth) {
    add_described("labels", n.name, n.confidence, n.evidence, depth);
  }

  std::vector<format_row> rows_;
  std::optional<std::uint32_t> offset_ = 0;
};

}  // namespace

std::vector<format_row> rows_of(const body& elements) { return row_writer().write(elements); }

std::string describe(const keyword& key) {
  auto first = std::to_string(key.offset);
  switch (key.from) {
    case keyword::source::bytes:
      if (key.width == 1) return "byte " + first;
      return "bytes " + first + '-' + std::to_string(key.offset + key.width - 1);
    case keyword::source::direction: return "direction";
    case keyword::source::word: return "word " + first;
    case keyword::source::size: return "bits of the length";
    case keyword::source::length: return "the length";
    case keyword::source::tag: break;
  }
  return "BER tag at depth " + first;
}

}  // namespace troupe::formats
