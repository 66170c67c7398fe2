#include "actors/apps/discovery/pipeline/encodings/binary_objects.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <set>

#include "actors/apps/discovery/pipeline/encodings/tagged_objects.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::encodings {
namespace {

/// What the first bytes of a value say.
struct object_head {
  value_kind kind = value_kind::null;
  std::uint64_t count = 0;  // of the bytes, items or pairs that follow
  std::string text = {};    // of a scalar that ends with its head
  std::uint32_t size = 1;
  bool is_indefinite = false;
  bool is_tag = false;
  bool is_extension = false;
};

/// Reads the number of `width` bytes behind the first byte into `count`.
std::optional<object_head> counted_head(byte_span bytes, value_kind kind, std::uint32_t width) {
  if (bytes.size() <= width) return std::nullopt;
  return object_head{.kind = kind,
                     .count = parser::read_number(bytes.subspan(1, width), byte_order::big),
                     .size = 1 + width};
}

object_head boolean_head(bool is_true) {
  return {.kind = value_kind::boolean, .text = is_true ? "true" : "false"};
}

std::optional<object_head> real_head(byte_span bytes, std::uint32_t width) {
  auto head = counted_head(bytes, value_kind::real, width);
  if (head) head->text = real_text(head->count, width);
  return head;
}

std::optional<object_head> cbor_simple_head(byte_span bytes, unsigned info) {
  if (info == 20 || info == 21) return boolean_head(info == 21);
  if (info == 22 || info == 23) return object_head{.text = "null"};
  if (info >= 25 && info <= 27) return real_head(bytes, 1U << (info - 24));
  return std::nullopt;
}

std::optional<object_head> cbor_head(byte_span bytes) {
  constexpr std::array kinds{value_kind::integer, value_kind::integer, value_kind::bytes,
                             value_kind::text,    value_kind::list,    value_kind::record,
                             value_kind::null};
  const unsigned major = bytes[0] >> 5U;
  const unsigned info = bytes[0] & 0x1fU;
  if (major == 7) return cbor_simple_head(bytes, info);
  if (info == 31 && major >= 2 && major <= 5)
    return object_head{.kind = kinds.at(major), .is_indefinite = true};
  if (info > 27) return std::nullopt;
  auto head = counted_head(bytes, kinds.at(major), info < 24 ? 0 : 1U << (info - 24));
  if (!head) return head;
  if (info < 24) head->count = info;
  head->is_tag = major == 6;
  if (major == 0) head->text = std::to_string(head->count);
  if (major == 1)
    head->text = head->count + 1 == 0 ? "-18446744073709551616"
                                      : concat({"-", std::to_string(head->count + 1)});
  return head;
}

std::optional<object_head> messagepack_integer_head(byte_span bytes, std::uint32_t width,
                                                    bool is_signed) {
  auto head = counted_head(bytes, value_kind::integer, width);
  if (!head) return head;
  head->text = is_signed
                   ? std::to_string(parser::read_signed(bytes.subspan(1, width), byte_order::big))
                   : std::to_string(head->count);
  return head;
}

/// The type of an extension counts as the first of its bytes.
std::optional<object_head> extension_head(std::optional<object_head> head) {
  if (!head) return head;
  ++head->count;
  head->is_extension = true;
  return head;
}

/// The formats c0 to df, most of which come in runs whose widths double.
std::optional<object_head> messagepack_wide_head(byte_span bytes) {
  const unsigned code = bytes[0];
  if (code == 0xc0) return object_head{.text = "null"};
  if (code == 0xc1) return std::nullopt;
  if (code <= 0xc3) return boolean_head(code == 0xc3);
  if (code <= 0xc6) return counted_head(bytes, value_kind::bytes, 1U << (code - 0xc4));
  if (code <= 0xc9)
    return extension_head(counted_head(bytes, value_kind::bytes, 1U << (code - 0xc7)));
  if (code <= 0xcb) return real_head(bytes, 4U << (code - 0xca));
  if (code <= 0xd3) return messagepack_integer_head(bytes, 1U << (code & 3U), code >= 0xd0);
  if (code <= 0xd8) return extension_head(object_head{value_kind::bytes, 1U << (code - 0xd4)});
  if (code <= 0xdb) return counted_head(bytes, value_kind::text, 1U << (code - 0xd9));
  return counted_head(bytes, code <= 0xdd ? value_kind::list : value_kind::record,
                      2U << (code & 1U));
}

std::optional<object_head> messagepack_head(byte_span bytes) {
  const unsigned code = bytes[0];
  if (code < 0x80 || code >= 0xe0)
    return object_head{
        .kind = value_kind::integer,
        .text = std::to_string(parser::read_signed(bytes.first(1), byte_order::big))};
  if (code < 0x90) return object_head{value_kind::record, code & 0xfU};
  if (code < 0xa0) return object_head{value_kind::list, code & 0xfU};
  if (code < 0xc0) return object_head{value_kind::text, code & 0x1fU};
  return messagepack_wide_head(bytes);
}

/// Reads values of either encoding. Each function returns false at the first fault.
class object_reader {
 public:
  using head_reader = std::optional<object_head> (*)(byte_span);

  object_reader(byte_span bytes, head_reader read_head) : bytes_(bytes), read_head_(read_head) {}

  std::optional<value> read_root() {
    value root;
    if (!read(root, 0) || !is_container(root.kind)) return std::nullopt;
    return root;
  }

 private:
  /// Adds the tags before the head to `tags`.
  std::optional<object_head> take_head(std::vector<std::uint64_t>& tags) {
    while (offset_ < bytes_.size()) {
      auto head = read_head_(bytes_.subspan(offset_));
      if (head) offset_ += head->size;
      if (!head || !head->is_tag) return head;
      tags.push_back(head->count);
    }
    return std::nullopt;
  }

  bool take_break() {
    const bool is_break = offset_ < bytes_.size() && bytes_[offset_] == 0xff;
    if (is_break) ++offset_;
    return is_break;
  }

  bool read(value& out, std::size_t depth) {
    std::vector<std::uint64_t> tags;
    auto head = take_head(tags);
    if (!head) return false;
    out.kind = head->kind;
    out.offset = offset_;
    bool is_whole = true;
    if (is_container(out.kind)) {
      is_whole = depth < limit::depth && read_children(out, *head, depth + 1);
    } else if (out.kind == value_kind::text || out.kind == value_kind::bytes) {
      is_whole = read_string(out, *head);
    } else {
      out.text = std::move(head->text);
      out.offset -= std::max(head->size - 1, 1U);
    }
    out.size = offset_ - out.offset;
    if (!is_whole) return false;
    if (head->is_extension) apply_messagepack_extension(out);
    // A text, such as a date or a URI, reads the same with any tag.
    for (; !tags.empty() && head->kind != value_kind::text; tags.pop_back())
      apply_cbor_tag(tags.back(), out);
    return true;
  }

  bool append_chunk(value& out, std::uint64_t size) {
    if (size > bytes_.size() - offset_) return false;
    out.text += as_text(bytes_.subspan(offset_, size));
    offset_ += static_cast<std::uint32_t>(size);
    return true;
  }

  bool read_string(value& out, const object_head& head) {
    if (!append_chunk(out, head.count)) return false;
    for (std::vector<std::uint64_t> tags; head.is_indefinite && !take_break();) {
      const auto chunk = take_head(tags);
      if (!chunk || chunk->kind != head.kind || chunk->is_indefinite ||
          !append_chunk(out, chunk->count))
        return false;
    }
    // The first version of MessagePack had one type for texts and bytes.
    if (!is_plain_text(out.text)) out.kind = value_kind::bytes;
    return true;
  }

  bool read_key(value& child, std::set<std::string>& keys) {
    value key;
    if (!read(key, limit::depth)) return false;
    const bool is_integer = key.kind == value_kind::integer || key.kind == value_kind::time;
    // Languages with one type for both, such as Python 2 and Erlang, write texts as bytes.
    const bool is_text =
        key.kind == value_kind::text ||
        (key.kind == value_kind::bytes && !key.text.empty() && is_plain_text(key.text));
    if (!is_integer && !is_text) return false;
    if (is_integer) child.tag = parse_number<std::int64_t>(key.text);
    child.key = key.text;
    return keys.insert(std::move(key.text)).second;
  }

  bool read_children(value& out, const object_head& head, std::size_t depth) {
    if (head.count > bytes_.size() - offset_) return false;
    std::set<std::string> keys;
    while (head.is_indefinite ? !take_break() : out.children.size() < head.count) {
      if (++values_ > limit::values_per_message) return false;
      value& child = out.children.emplace_back();
      if (out.kind == value_kind::record && !read_key(child, keys)) return false;
      if (!read(child, depth)) return false;
    }
    return true;
  }

  byte_span bytes_;
  head_reader read_head_;
  std::uint32_t offset_ = 0;
  std::size_t values_ = 0;
};

}  // namespace

std::optional<value> decode_cbor(byte_span bytes) {
  // The major types 4 to 6 are arrays, maps and tags.
  if (bytes.empty() || bytes[0] < 0x80 || bytes[0] > 0xdb) return std::nullopt;
  return object_reader(bytes, cbor_head).read_root();
}

std::optional<value> decode_messagepack(byte_span bytes) {
  if (bytes.empty() || (bytes[0] >> 5U != 4 && bytes[0] >> 2U != 0xdcU >> 2U)) return std::nullopt;
  return object_reader(bytes, messagepack_head).read_root();
}

}  // namespace troupe::encodings
