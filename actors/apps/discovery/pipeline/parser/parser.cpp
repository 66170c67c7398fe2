#include "actors/apps/discovery/pipeline/parser/parser.hpp"

#include <utility>

#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/message_reader.hpp"

namespace troupe::parser {

namespace {

/// Offsets are 32-bit numbers. No capture contains larger messages.
constexpr std::size_t max_message_bytes = std::size_t{1} << 31;

}  // namespace

message_parser::message_parser(std::shared_ptr<const format> message_format)
    : executed_format_(std::move(message_format)), format_error_(check_format(*executed_format_)) {}

message_parser::message_parser(const format& message_format)
    : message_parser(std::make_shared<const format>(message_format)) {}

message_parser message_parser::borrowing(const format& message_format) {
  return message_parser(std::shared_ptr<const format>(std::shared_ptr<void>(), &message_format));
}

std::uint32_t message_parser::type_of(std::span<const std::uint8_t> bytes, direction dir) const {
  if (format_error_) return 0;
  std::vector<std::string> scratch;
  if (const auto& escapes = executed_format_->escapes)
    return select_type(executed_format_->type_selector, unescape(*escapes, bytes).bytes, dir,
                       scratch)
        .type;
  return select_type(executed_format_->type_selector, bytes, dir, scratch).type;
}

void message_parser::parse_into(parse_tree& out, std::span<const std::uint8_t> bytes,
                                direction dir) const {
  out.clear();
  out.bytes = bytes;
  const auto reject = [&](std::string reason) {
    static const body empty_body;
    out.type.known = false;
    out.error = parse_error{0, {}, std::move(reason)};
    message_reader(out, bytes).read_message(empty_body);
  };
  if (format_error_) return reject(format_error_.text);
  if (bytes.size() > max_message_bytes) return reject("the message has more than 2 GiB");
  if (const auto& escapes = executed_format_->escapes) {
    out.unescaped = std::make_shared<const unescaped_message>(unescape(*escapes, bytes));
    out.bytes = bytes = out.unescaped->bytes;
  }
  out.type = select_type(executed_format_->type_selector, bytes, dir, out.keyword_values);
  message_reader(out, bytes).read_message(executed_format_->types[out.type.type].elements);
}

parsed_message message_parser::parse(std::span<const std::uint8_t> bytes, direction dir) const {
  parse_tree tree;
  parse_into(tree, bytes, dir);
  parsed_message parsed{.type = tree.type.type,
                        .known_type = tree.type.known,
                        .fields = {},
                        .error = std::move(tree.error)};
  parsed.fields.reserve(tree.leaves.size());
  const auto wire_offset = [&](std::uint32_t offset) {
    return tree.unescaped ? tree.unescaped->wire_offsets[offset] : offset;
  };
  for (const auto& leaf : tree.leaves)
    parsed.fields.push_back(
        {.offset = wire_offset(leaf.offset),
         .size = wire_offset(leaf.offset + leaf.size) - wire_offset(leaf.offset),
         .kind = leaf.kind,
         .order = leaf.order,
         .path = tree.path_of(leaf),
         .number = leaf.source != nullptr ? leaf.source->number : number_format{}});
  return parsed;
}

}  // namespace troupe::parser
