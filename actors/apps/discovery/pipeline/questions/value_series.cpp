#include "actors/apps/discovery/pipeline/questions/value_series.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/questions/path_series.hpp"

namespace troupe::questions {

namespace {

bool has_data_beside_checksum(const parser::parse_tree::leaf& leaf) {
  return leaf.source != nullptr && leaf.source->sums && leaf.source->sums->bits < 8;
}

/// Returns the bytes of a message. A checksum in a part of a byte is cleared, so that the other bits can be read.
std::vector<std::uint8_t> data_of(const parser::parse_tree& tree) {
  std::vector bytes(tree.bytes.begin(), tree.bytes.end());
  for (const auto& leaf : tree.leaves)
    if (has_data_beside_checksum(leaf))
      bytes[leaf.offset] &= static_cast<std::uint8_t>(~parser::checksum_mask(*leaf.source->sums));
  return bytes;
}

value_series series_of(const parser::parse_tree& tree, const parser::parse_tree::leaf& leaf,
                       const format& inferred) {
  value_series series{{.name = tree.path_of(leaf),
                       .type = inferred.types[tree.type.type].name,
                       .offset = leaf.offset,
                       .width = leaf.size,
                       .kind = leaf.kind,
                       .order = leaf.order},
                      leaf.source != nullptr};
  if (leaf.source != nullptr) series.field.number = leaf.source->number;
  if (has_data_beside_checksum(leaf)) series.field.kind = field_kind::flags;
  if (leaf.kind == field_kind::text) series.field.number.written = number_format::digits::decimal;
  if (leaf.parent != 0 || inferred.is_text) series.field.inferred_name = leaf.name;
  return series;
}

/// Joins the fields in digits that have the same name or bytes in several types. No window of bytes reads them.
std::vector<value_series> joined_digits(const traffic_group& group,
                                        const std::vector<parsed_traffic::type_series>& types) {
  std::map<std::tuple<std::string, std::uint32_t, number_format::digits>, value_series> joined;
  for (const auto& type : types) {
    for (const value_series& series : type.fields) {
      const field_hint& field = series.field;
      if (field.number.written == number_format::digits::binary) continue;
      const auto [entry, is_new] =
          joined.try_emplace({field.inferred_name, field.inferred_name.empty() ? field.offset : 0,
                              field.number.written},
                             series);
      if (is_new || entry->second.field.type == field.type) continue;
      entry->second.field.type.clear();
      std::ranges::copy(series.occurrences, std::back_inserter(entry->second.occurrences));
    }
  }
  std::vector<value_series> fields;
  for (auto& [key, series] : joined) {
    if (!series.field.type.empty()) continue;
    std::ranges::sort(series.occurrences, {}, [&](const value_series::occurrence& value) {
      return std::tuple(group.messages[value.message].since_start, value.message, value.offset);
    });
    const auto repeated =
        std::ranges::unique(series.occurrences, {}, &value_series::occurrence::message);
    series.occurrences.erase(repeated.begin(), repeated.end());
    fields.push_back(std::move(series));
  }
  return fields;
}

}  // namespace

std::string value_path::text_with(const field_hint& field) const {
  if (!notation.empty() || (field.offset == offset && field.width == size)) return text;
  const std::uint32_t first = field.offset - offset;
  if (field.width == 1) return concat({text, " byte ", std::to_string(first)});
  return concat(
      {text, " bytes ", std::to_string(first), "-", std::to_string(first + field.width - 1)});
}

bool share_bytes(const field_hint& left, const value_path& left_path, const field_hint& right,
                 const value_path& right_path) {
  const auto overlap = [&](std::uint32_t left_offset, std::uint32_t right_offset) {
    return left_offset < right_offset + right.width && right_offset < left_offset + left.width;
  };
  if (left_path.text.empty() || right_path.text.empty())
    return !left_path.moves && !right_path.moves && overlap(left.offset, right.offset);
  return left_path.text == right_path.text &&
         (!left_path.notation.empty() || !right_path.notation.empty() ||
          overlap(left.offset - left_path.offset, right.offset - right_path.offset));
}

parsed_traffic::parsed_traffic(const traffic_group& group, const format& inferred)
    : bytes_(group.messages.size()), types_(inferred.types.size()) {
  constexpr std::size_t max_series = 1024;
  std::vector<std::uint32_t> by_time(group.messages.size());
  std::iota(by_time.begin(), by_time.end(), 0U);
  std::ranges::stable_sort(by_time, {},
                           [&](auto index) { return group.messages[index].since_start; });
  const auto reader = parser::message_parser::borrowing(inferred);
  parser::parse_tree tree;
  // A series is the n-th occurrence of a field of the format, wherever it stands in its message.
  // Parts of text lines and BER trees have no field, and go by their path.
  using identity = std::pair<const field*, std::string>;
  std::map<std::tuple<std::uint32_t, identity, std::uint32_t>, std::size_t> index_of;
  value_series all{.field = {}, .can_be_hinted = !inferred.is_text};
  for (const auto message : by_time) {
    reader.parse_into(tree, group.payload(group.messages[message]), group.messages[message].dir);
    bytes_[message] = data_of(tree);
    auto& [messages, fields, window_bytes] = types_[tree.type.type];
    messages.field.type = inferred.types[tree.type.type].name;
    messages.occurrences.push_back({message, 0, static_cast<std::uint32_t>(tree.bytes.size())});
    messages.can_be_hinted = all.can_be_hinted;
    all.occurrences.push_back(messages.occurrences.back());
    std::map<identity, std::uint32_t> seen;
    for (const auto& leaf : tree.leaves) {
      const identity source{leaf.source, leaf.source == nullptr ? tree.path_of(leaf) : ""};
      const std::tuple key{tree.type.type, source, seen[source]++};
      if (!index_of.contains(key)) {
        if (fields.size() == max_series) continue;
        index_of[key] = fields.size();
        fields.push_back(series_of(tree, leaf, inferred));
      }
      auto& series = fields[index_of[key]];
      series.occurrences.push_back({message, leaf.offset, leaf.size});
      if (leaf.offset != series.field.offset || leaf.size != series.field.width)
        series.field.inferred_name = leaf.name;
    }
  }
  across_types_ = type_series{std::move(all), joined_digits(group, types_)};
  const auto encoded_types = encodings::find_encoded_types(group, inferred);
  for (const encodings::encoded_type& encoded : encoded_types)
    add_path_series(group, encoded, types_, bytes_);
  std::erase_if(types_, [](const type_series& type) { return type.messages.occurrences.empty(); });
  if (types_.size() <= 1 && encoded_types.empty()) across_types_.reset();
}

parsed_traffic parsed_traffic::with_reversed_bits() const {
  parsed_traffic reversed = *this;
  for (std::vector<std::uint8_t>& message : reversed.bytes_)
    for (std::uint8_t& byte : message) byte = static_cast<std::uint8_t>(parser::reflect(byte, 8));
  return reversed;
}

}  // namespace troupe::questions
