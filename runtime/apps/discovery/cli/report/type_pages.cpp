// The part of the report that reads like a manual: what all messages share, and a page for each type.

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <set>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_facts.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/apps/discovery/cli/report/hex_view.hpp"
#include "runtime/apps/discovery/cli/report/value_tree.hpp"

namespace troupe::cli {
namespace {

/// How the messages of one type occur in the traffic.
struct type_usage {
  std::set<direction> directions;
  std::map<std::uint32_t, std::size_t> answers;  // how often each type came back
  std::vector<const message*> examples;          // up to three different ones
};

std::vector<type_usage> usage_of(const traffic_group& input, const parser::message_parser& reader) {
  std::vector<type_usage> usage(reader.executed_format().types.size());
  std::map<std::uint32_t, std::uint32_t> open_requests;  // their types, by flow
  for (const auto& message : input.messages) {
    const auto type = reader.type_of(input.payload(message), message.dir);
    auto& examples = usage[type].examples;
    usage[type].directions.insert(message.dir);
    const auto is_same = [&](const auto* known) {
      return std::ranges::equal(input.payload(*known), input.payload(message));
    };
    if (examples.size() < 3 && std::ranges::none_of(examples, is_same))
      examples.push_back(&message);
    if (message.dir == direction::client_to_server) {
      open_requests[message.flow] = type;
    } else if (const auto request = open_requests.extract(message.flow)) {
      ++usage[request.mapped()].answers[type];
    }
  }
  return usage;
}

/// Adds to `shared` what another type has in the same field.
void merge_field(field& shared, const field& other) {
  // A type that was seen once says nothing about the kind, but it may have another value.
  if (other.kind == field_kind::opaque && shared.size.bytes <= 8) {
    if (shared.kind == field_kind::constant) shared.meaning = "differs between message types";
    return;
  }
  if (other.values.empty() && !shared.values.empty()) {
    shared.kind = other.kind;
    shared.values.clear();
  }
  for (const auto& value : other.values)
    if (!shared.values.empty() &&
        std::ranges::count(shared.values, value.bytes, &known_value::bytes) == 0)
      shared.values.push_back(value);
  shared.minimum = std::min(shared.minimum, other.minimum);
  shared.maximum = std::max(shared.maximum, other.maximum);
  if (shared.meaning != other.meaning) shared.meaning.clear();
}

/// Returns the field that all types have so many elements from their start or end, if they have one.
std::optional<field> shared_field(const format& grammar, std::size_t distance, bool from_end) {
  std::optional<field> shared;
  for (const auto type : by_frequency(grammar)) {
    const auto& elements = grammar.types[type].elements;
    if (distance >= elements.size()) return std::nullopt;
    const auto index = from_end ? elements.size() - 1 - distance : distance;
    const auto* own = std::get_if<field>(&elements[index].node);
    // Fields with numbered names belong to one type, and may agree by chance.
    if (own == nullptr || own->size.kind != size_rule::method::fixed ||
        own->name == concat({to_string(own->kind), "_", std::to_string(index)}))
      return std::nullopt;
    if (own->measures && own->measures->covered == length_relation::covers::element)
      return std::nullopt;
    if (!shared) shared = *own;
    if (std::tie(own->name, own->size, own->sums, own->measures) !=
        std::tie(shared->name, shared->size, shared->sums, shared->measures))
      return std::nullopt;
    merge_field(*shared, *own);
  }
  if (shared && shared->values.size() > 1 && shared->kind == field_kind::constant)
    shared->kind = field_kind::enumeration;
  if (shared && shared->name.starts_with("type")) shared->meaning = "selects the message type";
  return shared;
}

class manual_writer {
 public:
  manual_writer(const traffic_group& input, const parser::message_parser& reader,
                const group_facts& facts, const style& style)
      : input_(input),
        facts_(facts),
        reader_(reader),
        grammar_(reader.executed_format()),
        style_(style),
        usage_(usage_of(input, reader)) {}

  std::string write() {
    constexpr std::size_t max_pages = 12;
    auto out = shared_part();
    auto order = by_frequency(grammar_);
    for (const auto& tree : facts_.encoded) {
      const auto is_of_tree = [&](auto type) { return std::ranges::count(tree.types, type) > 0; };
      out += tree_page(tree, *std::ranges::find_if(order, is_of_tree));
    }
    if (hides_tree_fields())
      std::erase_if(order, [&](auto type) { return facts_.tree_of(type) != nullptr; });
    const auto shown = style_.show_all ? order.size() : std::min(order.size(), max_pages);
    for (const auto type : std::span(order).first(shown))
      out += page(grammar_.types[type], usage_[type]);
    if (shown < order.size())
      out += '\n' + paragraph("Left out: " + counted(order.size() - shown, "rarer type") +
                                  " (--full shows all).",
                              style_);
    return out;
  }

 private:
  [[nodiscard]] bool hides_tree_fields() const { return !style_.show_all && input_.hints.empty(); }

  std::string shared_part() {
    std::string text;
    if (grammar_.escapes)
      text +=
          paragraph("Between the first and the last byte, " + parser::describe(*grammar_.escapes) +
                        ". Offsets, examples and the checksum are without these escapes.",
                    style_);
    const auto& first = grammar_.types.front().elements;
    const bool is_one_layout = std::ranges::all_of(
        grammar_.types, [&](const auto& type) { return type.elements == first; });
    // Types with trees have their header on their own page, since they may share fields within the tree.
    if (grammar_.types.size() > 1 && (!facts_.has_trees || !hides_tree_fields()))
      text += is_one_layout ? field_table(first, 0, header_count_ = first.size(), style_)
                            : frame_table();
    if (grammar_.is_text && grammar_.ends.last_two.size() == 1 && !facts_.has_only_trees)
      text += paragraph(
          "It ends with the bytes " + hex_bytes(grammar_.ends.last_two.front().bytes, 2) + '.',
          style_);
    for (const auto& line : grammar_.evidence)
      if (style_.explain) text += paragraph("Evidence: " + line, style_);
    return text.empty()
               ? ""
               : heading("Every message",
                         grammar_.is_text ? "" : "be: big-endian, le: little-endian", style_) +
                     text;
  }

  std::string frame_table() {
    const auto min_count = std::ranges::min_element(grammar_.types, {}, [](const auto& type) {
                             return type.elements.size();
                           })->elements.size();
    body frame;
    std::optional<field> shared;
    for (; (shared = shared_field(grammar_, header_count_, false)); ++header_count_)
      frame.push_back({*shared});
    field own_part;
    own_part.name = "body";
    own_part.size.kind = size_rule::method::rest;
    own_part.meaning = "depends on the message type";
    frame.push_back({own_part});
    for (; header_count_ + trailer_count_ < min_count &&
           (shared = shared_field(grammar_, trailer_count_, true));
         ++trailer_count_)
      frame.insert(frame.end() - static_cast<std::ptrdiff_t>(trailer_count_), {*shared});
    return frame.size() == 1 ? "" : field_table(frame, 0, frame.size(), style_);
  }

  [[nodiscard]] std::string usage_text(const type_usage& usage) const {
    const auto from_server = [](const type_usage& entry) {
      return entry.directions.contains(direction::server_to_client);
    };
    if (std::ranges::none_of(usage_, from_server)) return {};
    std::string text = usage.directions.size() > 1 ? "Sent by both sides"
                       : from_server(usage)        ? "Sent by the server"
                                                   : "Sent by the client";
    const auto answers = join(usage.answers, ", ", [&](const auto& entry) {
      return grammar_.types[entry.first].name + " (" + std::to_string(entry.second) + "x)";
    });
    return paragraph(
        text + (answers.empty() ? "" : ", answered by ") + truncated(answers, 200) + '.', style_);
  }

  [[nodiscard]] std::string text_example(std::string_view text) const {
    const std::size_t max_lines = style_.show_all ? 1000 : 8;
    std::string out;
    for (std::size_t number = 0; !text.empty() && number < max_lines; ++number) {
      const auto size = std::min(text.find('\n'), text.size() - 1) + 1;
      out += (number == 0 ? "  e.g. " : "       ") +
             cli::quoted(text.substr(0, size), style_.width - 12) + '\n';
      text.remove_prefix(size);
    }
    return text.empty() ? out : out + "       and " + counted(text.size(), "byte") + " more\n";
  }

  /// Shows the header, the tree and the trailer. `type_index` is the most frequent type of the tree.
  [[nodiscard]] std::string tree_page(const encodings::encoded_type& tree,
                                      std::size_t type_index) const {
    const body& elements = grammar_.types[type_index].elements;
    auto out =
        heading(tree.name.empty() ? "All message types" : truncated(clean_text(tree.name), 40),
                counted(tree.message_count, "message"), style_);
    if (!tree.explains_type() || !hides_tree_fields()) return out + value_tree_text(tree, style_);
    const type_usage& usage = usage_[type_index];
    if (tree.types.size() == 1) out += usage_text(usage);
    if (tree.where.begin > 0)
      out += paragraph(counted(tree.where.begin, "byte") + " of header", style_) +
             field_table(elements, 0, leading_fields(elements, tree.where.begin), style_);
    out += value_tree_text(tree, style_);
    out += field_table(elements, elements.size() - trailing_fields(elements, tree.where.trailer),
                       elements.size(), style_);
    if (usage.examples.empty()) return out;
    const auto bytes = input_.payload(*usage.examples.front());
    return out + (grammar_.is_text ? text_example(as_text(bytes))
                                   : hex_view(bytes, {}, 2, style_, false));
  }

  /// Returns one line for a type whose messages are all the same, if that line can hold them.
  [[nodiscard]] std::string constant_line(const message_type& type, const type_usage& usage) const {
    if (usage.examples.size() != 1 || type.seen < 2 || grammar_.is_text || grammar_.escapes ||
        style_.show_all || style_.explain || !input_.hints.empty())
      return {};
    const auto bytes = input_.payload(*usage.examples.front());
    const auto remark =
        counted(type.seen, "message") + ", always " + hex_bytes(bytes, style_.width);
    if (type.name.size() + 2 + remark.size() > style_.width) return {};
    return heading(clean_text(type.name), remark, style_);
  }

  [[nodiscard]] std::string page(const message_type& type, const type_usage& usage) const {
    if (const auto line = constant_line(type, usage); !line.empty())
      return line + usage_text(usage);
    auto out =
        heading(clean_text(type.name),
                counted(type.seen, "message") + ", " + length_range(type) + " bytes", style_) +
        usage_text(usage);
    const auto fields =
        field_table(type.elements, header_count_, type.elements.size() - trailer_count_, style_);
    const bool is_guessed = type.seen == 1 && !fields.empty() && input_.hints.empty() &&
                            !grammar_.is_text && grammar_.types.size() > 1;
    if (is_guessed)
      out +=
          paragraph("It was seen once, so its body is unknown. --explain shows guesses.", style_);
    if (!is_guessed || style_.explain)
      out += fields.empty() && !grammar_.is_text ? "  It has no body.\n" : fields;
    for (const auto* example : usage.examples) {
      parser::parse_tree tree;
      reader_.parse_into(tree, input_.payload(*example), example->dir);
      const auto bytes = tree.bytes;
      auto leaves = reader_.parse(input_.payload(*example), example->dir).fields;
      // Examples are shown without their escapes, like the offsets in the table.
      for (std::size_t i = 0; i < leaves.size(); ++i)
        std::tie(leaves[i].offset, leaves[i].size) =
            std::tie(tree.leaves[i].offset, tree.leaves[i].size);
      if (is_guessed && !style_.explain)
        std::erase_if(leaves, [](const auto& leaf) { return leaf.path.starts_with("opaque_"); });
      out += grammar_.is_text
                 ? text_example(as_text(bytes))
                 : hex_view(bytes, leaves, style_.show_all ? 4096 : 4, style_, style_.explain);
      if (!style_.show_all && bytes.size() > (grammar_.is_text ? 100 : 0)) break;
    }
    return out;
  }

  const traffic_group& input_;
  const group_facts& facts_;
  const parser::message_parser& reader_;
  const format& grammar_;
  const style& style_;
  std::vector<type_usage> usage_;
  std::size_t header_count_ = 0;  // elements that all types share
  std::size_t trailer_count_ = 0;
};

}  // namespace

std::string type_pages(const group_view& view, const group_facts& facts, const style& style) {
  const auto& input = *view.input;
  if (const auto& grammar = view.result->found.grammar) {
    if (const parser::message_parser reader(grammar); !reader.format_error())
      return manual_writer(input, reader, facts, style).write();
  }
  std::string out;
  for (const auto& message :
       std::span(input.messages).first(std::min<std::size_t>(input.messages.size(), 2)))
    out += hex_view(input.payload(message), {}, 6, style);
  return out.empty() ? out : heading("Sample messages", "", style) + out;
}

}  // namespace troupe::cli
