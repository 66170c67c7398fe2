#include "actors/apps/discovery/pipeline/encodings/encoded_types.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/discovery/pipeline/encodings/evidence.hpp"
#include "actors/apps/discovery/pipeline/encodings/layout_search.hpp"
#include "actors/apps/discovery/pipeline/parser/escapes.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::encodings {
namespace {

using index_list = std::vector<std::uint32_t>;

bool has_ber_tree(const message_type& type) {
  return std::ranges::any_of(type.elements, [](const element& part) {
    return std::holds_alternative<ber_tree>(part.node);
  });
}

class encoding_finder {
 public:
  encoding_finder(const traffic_group& group, const format& inferred)
      : group_(group), format_(inferred), members_(inferred.types.size()) {
    const auto reader = parser::message_parser::borrowing(inferred);
    unescaped_.reserve(inferred.escapes ? group.messages.size() : 0);
    for (std::uint32_t index = 0; const message& entry : group.messages) {
      byte_span bytes = group.payload(entry);
      members_[reader.type_of(bytes, entry.dir)].push_back(index++);
      if (inferred.escapes)
        bytes = unescaped_.emplace_back(parser::unescape(*inferred.escapes, bytes).bytes);
      messages_.push_back(bytes);
    }
  }

  [[nodiscard]] std::vector<encoded_type> run() const {
    const std::vector<std::optional<layout>> layouts = layouts_of_types();
    std::vector<encoded_type> found;
    for (std::uint32_t type = 0; type < layouts.size(); ++type) {
      const std::optional<layout>& where = layouts[type];
      if (!where) continue;
      const auto same = std::ranges::find_if(found, [&](const encoded_type& other) {
        return other.where == *where && !header_tells_apart(other.types.front(), type, *where);
      });
      (same == found.end() ? found.emplace_back(encoded_type{.where = *where}) : *same)
          .types.push_back(type);
    }
    for (encoded_type& entry : found) decode_all(entry);
    std::erase_if(found, [](const encoded_type& entry) { return entry.tree.leaves().empty(); });
    std::ranges::stable_sort(found, std::greater{}, &encoded_type::message_count);
    return found;
  }

 private:
  [[nodiscard]] std::vector<byte_span> bytes_of(const index_list& indices) const {
    std::vector<byte_span> bytes;
    bytes.reserve(indices.size());
    for (const std::uint32_t index : indices) bytes.push_back(messages_[index]);
    return bytes;
  }

  [[nodiscard]] std::vector<std::optional<layout>> layouts_of_types() const {
    std::vector<std::vector<byte_span>> samples;
    std::vector<std::optional<layout>> layouts;
    for (std::size_t type = 0; type < members_.size(); ++type) {
      samples.push_back(
          sample_of(bytes_of(has_ber_tree(format_.types[type]) ? index_list() : members_[type])));
      layouts.push_back(find_layout(samples.back()));
    }
    if (members_.size() == 1) return layouts;
    std::vector<layout> proven;
    for (const auto& where : layouts)
      if (where && std::ranges::count(proven, *where) == 0) proven.push_back(*where);
    if (const auto common = find_layout(sample_of(messages_))) {
      std::erase(proven, *common);
      proven.insert(proven.begin(), *common);
    }
    for (std::size_t type = 0; type < layouts.size(); ++type)
      if (const auto chosen = choose_layout(proven, samples[type])) layouts[type] = chosen;
    return layouts;
  }

  /// Whether a keyword in the header says what the content is. One that is a length does not.
  [[nodiscard]] bool names_content(const keyword& key, std::uint32_t left,
                                   std::uint32_t right) const {
    const byte_span first = messages_[members_[left].front()];
    const byte_span second = messages_[members_[right].front()];
    if (key.offset + key.width > std::min(first.size(), second.size())) return true;
    const auto counts_bytes = [&](byte_order order) {
      return parser::read_number(first.subspan(key.offset, key.width), order) - first.size() ==
             parser::read_number(second.subspan(key.offset, key.width), order) - second.size();
    };
    return !std::ranges::equal(first.subspan(key.offset, key.width),
                               second.subspan(key.offset, key.width)) &&
           !counts_bytes(byte_order::big) && !counts_bytes(byte_order::little);
  }

  [[nodiscard]] bool header_tells_apart(std::uint32_t left, std::uint32_t right,
                                        const layout& where) const {
    return std::ranges::any_of(format_.type_selector.keywords, [&](const keyword& key) {
      if (key.from == keyword::source::direction)
        return group_.messages[members_[left].front()].dir !=
               group_.messages[members_[right].front()].dir;
      if (key.from == keyword::source::word) return where.begin > 0 && key.offset == 0;
      return key.from == keyword::source::bytes && key.offset + key.width <= where.begin &&
             names_content(key, left, right);
    });
  }

  void decode_all(encoded_type& entry) const {
    index_list indices;
    for (const std::uint32_t type : entry.types)
      indices.insert(indices.end(), members_[type].begin(), members_[type].end());
    std::ranges::sort(indices);
    entry.message_count = indices.size();
    if (entry.types.size() == 1 || entry.types.size() < members_.size())
      entry.name =
          join(entry.types, ", ", [&](std::uint32_t type) { return format_.types[type].name; });
    const std::vector<byte_span> bytes = bytes_of(indices);
    const message_decoder decoder(entry.where, bytes);
    entry.schema = decoder.schema();
    const std::vector<byte_span> examples = sample_of(bytes);
    entry.evidence_bits = weigh(entry.where, examples).bits;
    std::vector<value> sample;
    for (const byte_span example : examples)
      if (auto root = decoder.decode(example)) sample.push_back(*std::move(root));
    entry.tree = value_tree(sample);
    for (const std::uint32_t index : indices) {
      const auto content = entry.where.content_of(messages_[index]);
      const auto root = decoder.decode(messages_[index]);
      if (!content || !root) continue;
      entry.decoded.push_back(index);
      entry.tree.add(*root, index,
                     static_cast<std::uint32_t>(content->data() - messages_[index].data()));
    }
  }

  const traffic_group& group_;
  const format& format_;
  std::vector<index_list> members_;  // by type
  std::vector<std::vector<std::uint8_t>> unescaped_;
  std::vector<byte_span> messages_;
};

}  // namespace

std::vector<encoded_type> find_encoded_types(const traffic_group& group, const format& inferred) {
  // The header of a carrier may pass for further fields of the values behind it.
  if (group.l4 == transport::can || !group.layers.carrier.empty() || inferred.types.empty())
    return {};
  return encoding_finder(group, inferred).run();
}

std::size_t count_undecoded(const traffic_group& group, std::span<const encoded_type> types) {
  std::size_t count = group.messages.size();
  for (const encoded_type& type : types) count -= type.decoded.size();
  return count;
}

}  // namespace troupe::encodings
