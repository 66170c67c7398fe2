#include "actors/apps/discovery/pipeline/formats/format_text.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/formats/format_rows.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::formats {

namespace {

constexpr std::size_t max_examples = 3;
constexpr std::size_t max_parsed_messages = 2'000;
constexpr std::size_t max_shown_values = 8;

using examples = std::map<const field*, std::vector<std::string>>;

/// Returns the first different values of each field.
examples find_examples(const format& message_format, const traffic_group& group) {
  const auto format_parser = parser::message_parser::borrowing(message_format);
  examples found;
  parser::parse_tree tree;
  const auto last = std::min(group.messages.size(), max_parsed_messages);
  for (std::size_t i = 0; i < last; ++i) {
    const auto bytes = group.payload(group.messages[i]);
    format_parser.parse_into(tree, bytes, group.messages[i].dir);
    for (const auto& leaf : tree.leaves) {
      if (leaf.source == nullptr) continue;
      auto& field_examples = found[leaf.source];
      if (field_examples.size() == max_examples) continue;
      const auto part = tree.bytes.subspan(leaf.offset, leaf.size);
      std::string value(part.begin(), part.end());
      if (std::find(field_examples.begin(), field_examples.end(), value) == field_examples.end())
        field_examples.push_back(std::move(value));
    }
  }
  return found;
}

std::string ascii(std::string_view text) {
  auto in_quotes = parser::quoted(text);
  return in_quotes.substr(1, in_quotes.size() - 2);
}

/// Returns the text filled up with spaces to `width`, with at least one space at the end.
std::string column(std::string text, std::size_t width) {
  text.resize(std::max(text.size() + 1, width), ' ');
  return text;
}

std::string value_text(std::string_view bytes, field_kind kind) {
  return kind == field_kind::text ? parser::quoted(bytes.substr(0, 40))
                                  : parser::shown_bytes(bytes);
}

class text_writer {
 public:
  std::string write(const format& format, std::string_view name, const traffic_group& messages) {
    examples_ = find_examples(format, messages);
    std::uint64_t seen = 0;
    for (const auto& type : format.types) seen += type.seen;
    add_line(0, "format " + ascii(name) + ": " + (format.is_text ? "text" : "binary") + ", " +
                    (format.order == byte_order::big ? "big" : "little") + " endian, " +
                    std::to_string(seen) + " messages, version " + std::to_string(format.version) +
                    ", confidence " + fixed_number(format.confidence, 2));
    if (format.cut_short) add_line(1, "- cut short: the best until the deadline");
    add_evidence(1, format.evidence);
    add_selection(format);
    for (const auto& type : format.types) write(type);
    return std::move(text_);
  }

 private:
  void add_line(std::size_t indent, std::string_view text) {
    std::string line(indent * 2, ' ');
    line += text;
    line.erase(line.find_last_not_of(' ') + 1);
    text_ += line + '\n';
  }

  void add_evidence(std::size_t indent, const std::vector<std::string>& lines) {
    for (const auto& line : lines) add_line(indent, "- " + ascii(line));
  }

  void add_selection(const format& format) {
    const auto selected_by = join(format.type_selector.keywords, ", ", describe);
    add_line(0, "");
    add_line(0, selected_by.empty() ? "one type" : "type by " + selected_by);
    if (selected_by.empty()) return;
    for (const auto& [tuple, type] : format.type_selector.types) {
      const auto values = join(tuple, " | ", [](std::string_view value) {
        return value.empty() ? "none" : parser::shown_bytes(value);
      });
      add_line(1, column(values, 32) + ascii(format.types[type].name));
    }
    add_line(1, column("others", 32) + ascii(format.types[format.type_selector.fallback].name));
  }

  void write(const message_type& type) {
    add_line(0, "");
    add_line(0, "type " + ascii(type.name) + ": " + std::to_string(type.seen) + " messages of " +
                    std::to_string(type.shortest) + " to " + std::to_string(type.longest) +
                    " bytes, confidence " + fixed_number(type.confidence, 2));
    add_evidence(1, type.evidence);
    add_line(1, column("at", 6) + column("field", 26) + column("bytes", 18) + column("kind", 14) +
                    column("order", 8) + "sure");
    for (const auto& row : rows_of(type.elements)) write(row);
  }

  void write(const format_row& row) {
    const auto nested = std::string(row.depth * std::size_t{2}, ' ');
    const bool is_case = row.kind == "case";
    add_line(1, column(row.offset ? std::to_string(*row.offset) : "-", 6) +
                    column(nested + ascii(row.name), 26) + column(row.width, 18) +
                    column(row.kind, 14) + column(row.order, 8) +
                    (is_case ? "" : fixed_number(row.confidence, 2)));
    const std::size_t indent = 5 + row.depth;
    if (!row.relation.empty()) add_line(indent, "= " + ascii(row.relation));
    if (row.values != nullptr && !row.values->empty()) {
      add_values(*row.values, row.source != nullptr ? row.source->kind : field_kind::enumeration,
                 indent);
    }
    if (row.source != nullptr) add_details(*row.source, indent);
    if (row.evidence != nullptr) add_evidence(indent, *row.evidence);
  }

  void add_values(const std::vector<known_value>& known, field_kind kind, std::size_t indent) {
    std::string values;
    for (std::size_t i = 0; i < std::min(known.size(), max_shown_values); ++i)
      values.append(i == 0 ? "" : ", ")
          .append(value_text(known[i].bytes, kind))
          .append(" (" + std::to_string(known[i].seen) + ')');
    if (known.size() > max_shown_values)
      values.append(", and " + std::to_string(known.size() - max_shown_values) + " more");
    add_line(indent, "values " + values);
  }

  void add_details(const field& f, std::size_t indent) {
    if (f.minimum && f.maximum && *f.minimum != *f.maximum)
      add_line(indent, "from " + std::to_string(*f.minimum) + " to " + std::to_string(*f.maximum));
    const auto found = examples_.find(&f);
    if (found == examples_.end() || !f.values.empty()) return;
    const auto values = join(found->second, ", ",
                             [&](std::string_view value) { return value_text(value, f.kind); });
    add_line(indent, "such as " + values);
  }

  examples examples_;
  std::string text_;
};

}  // namespace

std::string to_grammar_text(const format& format, std::string_view protocol_name,
                            const traffic_group& messages) {
  return text_writer().write(format, protocol_name, messages);
}

}  // namespace troupe::formats
