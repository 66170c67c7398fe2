#include "actors/apps/discovery/pipeline/grammar/embedded_content.hpp"

#include <algorithm>
#include <array>

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include "actors/apps/discovery/pipeline/encodings/layout_search.hpp"
#include "actors/apps/discovery/pipeline/grammar/entropy.hpp"
#include "actors/apps/discovery/pipeline/grammar/xor_key.hpp"

#include "messages/codecs/deflate.hpp"

namespace troupe::grammar {

namespace {

constexpr std::size_t max_decoded_bytes = 1024;
constexpr std::size_t max_example_bytes = 120;

std::string example_text(std::string_view bytes) {
  return std::ranges::all_of(bytes, is_text_byte) ? concat({"\"", bytes, "\""}) : to_hex(bytes);
}

/// Protocol Buffers are written with spaces, and the others like compact JSON.
std::string decoded_text(const encodings::value& decoded, std::string_view space) {
  using encodings::value_kind;
  if (decoded.kind == value_kind::text || decoded.kind == value_kind::bytes)
    return example_text(decoded.text);
  if (!is_container(decoded.kind)) return decoded.text;
  const bool is_list = decoded.kind == value_kind::list;
  const auto child_text = [&](const encodings::value& child) {
    const std::string key = concat({child.tag ? child.key : example_text(child.key), ":", space});
    return concat({is_list ? "" : key, decoded_text(child, space)});
  };
  return concat({is_list ? "[" : "{", join(decoded.children, concat({",", space}), child_text),
                 is_list ? "]" : "}"});
}

std::optional<std::string> decode_deflate(bytes_view bytes) {
  const auto header = bytes[0] * 256 + bytes[1];
  if (header != 0x1f8b && (bytes[0] != 0x78 || header % 31 != 0)) return std::nullopt;
  const codecs::inflated plain =
      codecs::inflate(as_text(bytes), codecs::deflate_format::zlib_or_gzip, max_decoded_bytes);
  if (plain.status != codecs::inflate_status::complete &&
      plain.status != codecs::inflate_status::too_large)
    return std::nullopt;
  return example_text(plain.bytes);
}

embedded_content content_at(std::uint32_t begin, std::string_view name, std::string_view example) {
  return {begin, concat({name, ", for example ", example.substr(0, max_example_bytes),
                         example.size() > max_example_bytes ? "..." : ""})};
}

std::optional<embedded_content> find_encoded_values(std::span<const scope> examples,
                                                    std::uint32_t max_begin) {
  std::vector<encodings::byte_span> messages;
  for (const scope& example : examples) messages.push_back(example.bytes);
  const auto where = encodings::find_binary_rest(messages, max_begin);
  if (!where) return std::nullopt;
  const auto root = encodings::message_decoder(*where, messages).decode(messages.back());
  if (!root) return std::nullopt;
  const bool is_protobuf = where->kind == encodings::encoding::protobuf;
  return content_at(where->begin, name_of(*where), decoded_text(*root, is_protobuf ? " " : ""));
}

std::optional<embedded_content> find_deflated(std::span<const scope> examples,
                                              std::uint32_t max_begin) {
  for (std::uint32_t begin = 0; begin <= max_begin; ++begin) {
    std::optional<std::string> plain;
    const auto inflates = [&](const scope& example) {
      return (plain = decode_deflate(example.bytes.subspan(begin))).has_value();
    };
    if (std::ranges::all_of(examples, inflates))
      return content_at(begin, "compressed with deflate", plain.value_or(""));
  }
  return std::nullopt;
}

}  // namespace

std::optional<embedded_content> find_embedded_content(std::span<const scope> scopes) {
  constexpr std::uint32_t min_content_bytes = 8;
  const auto examples = subsample(without_duplicates(subsample(scopes, 32)), 8);
  if (examples.size() < 3) return std::nullopt;
  if (const std::uint32_t size = min_size(examples); size >= min_content_bytes) {
    const std::uint32_t max_begin = std::min(size - min_content_bytes, 31U);
    if (auto found = find_encoded_values(examples, max_begin)) return found;
    if (auto found = find_deflated(examples, max_begin)) return found;
  }
  const auto masked = find_xor_key(examples);
  if (!masked) return std::nullopt;
  return content_at(masked->begin,
                    concat({"text under XOR with the repeated key ", to_hex(masked->key, " ")}),
                    example_text(masked->example));
}

std::string describe_noise(std::span<const scope> scopes) {
  const auto examples = without_duplicates(subsample(scopes, 32));
  std::array<std::size_t, 16> digit_counts{};
  std::size_t digits = 0;
  for (const auto& example : examples) {
    for (const auto byte : example.bytes.first(std::min(example.size(), 256U))) {
      ++digit_counts[byte / 16U];
      ++digit_counts[byte % 16U];
      digits += 2;
    }
  }
  double logs = 0;
  for (const auto count : digit_counts) logs += n_log_n(count);
  // 256 random hexadecimal digits have an entropy of 3.96 bits, with a standard deviation of 0.015.
  if (digits < 256 || entropy_bits(logs, digits) < 3.9) return {};
  const auto has_whole_blocks = [&](const scope& example) {
    return (example.size() - examples.front().size()) % 16 == 0;
  };
  return distinct_sizes(examples) > 2 && std::ranges::all_of(examples, has_whole_blocks)
             ? "random bytes in blocks of 16, probably encrypted"
             : "random bytes, probably encrypted or compressed";
}

}  // namespace troupe::grammar
