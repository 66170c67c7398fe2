#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

#include "actors/apps/discovery/pipeline/parser/selection.hpp"

namespace troupe::grammar {

namespace {

constexpr std::size_t max_types = 512;  // chosen by hand; no measurement is recorded

void append_value(std::string& name, const keyword& key, const std::string& value) {
  name += '_';
  if (key.from == keyword::source::direction) {
    name += value == std::string(1, '\0') ? "request" : "answer";
    return;
  }
  if (key.from == keyword::source::length) {
    name += "short";
    return;
  }
  const bool is_word = value.size() > 2 && std::ranges::all_of(value, is_printable);
  for (const char character : value.substr(0, 16)) {
    const auto byte = static_cast<std::uint8_t>(character);
    if (is_word && key.from == keyword::source::bytes) {
      if (std::isalnum(byte) != 0) name += static_cast<char>(std::tolower(byte));
    } else if (key.from == keyword::source::word) {
      name += std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '_';
    } else {
      append_hex(name, byte);
    }
  }
}

std::string name_of(const std::vector<keyword>& keywords, const std::vector<std::string>& values,
                    std::set<std::string>& taken) {
  std::string name = "type";
  for (std::size_t i = 0; i < values.size(); ++i) append_value(name, keywords[i], values[i]);
  if (!taken.insert(name).second) {
    name += '_' + std::to_string(taken.size());
    taken.insert(name);
  }
  return name;
}

/// Removes the last value if the filter does not have it.
void apply_filter(std::vector<std::string>& values, const last_keyword_filter& filter) {
  if (values.empty()) return;
  auto own = std::move(values.back());
  values.pop_back();
  const auto allowed = filter.find(values);
  if (allowed != filter.end() && allowed->second.contains(own)) values.push_back(std::move(own));
}

std::uint32_t most_frequent(const std::vector<message_type>& types) {
  std::uint32_t best = 0;
  for (std::uint32_t i = 0; i < types.size(); ++i) {
    if (types[i].seen > types[best].seen) best = i;
  }
  return best;
}

}  // namespace

std::optional<last_keyword_filter> last_keyword_filter_of(const selector& pick) {
  last_keyword_filter out;
  // A second word is a status code, which counts only behind the words that it was seen with.
  bool everywhere = pick.keywords.size() < 2 || pick.keywords.back().from != keyword::source::word;
  for (const auto& [tuple, type] : pick.types) {
    if (tuple.size() < pick.keywords.size()) {
      everywhere = false;
    } else if (!tuple.empty()) {
      out[{tuple.begin(), tuple.end() - 1}].insert(tuple.back());
    }
  }
  return everywhere ? std::nullopt : std::optional(std::move(out));
}

typed_messages assign_types(const traffic_group& group, std::vector<keyword> keywords,
                            const std::optional<last_keyword_filter>& filter) {
  typed_messages out;
  out.pick.keywords = std::move(keywords);
  std::set<std::string> names;
  std::vector<std::string> values;
  for (const auto& message : group.messages) {
    const auto bytes = group.payload(message);
    values.resize(out.pick.keywords.size());
    for (std::size_t i = 0; i < values.size(); ++i) {
      parser::keyword_value(out.pick.keywords[i], bytes, message.dir, values[i]);
    }
    if (filter) apply_filter(values, *filter);
    auto known = out.pick.types.find(values);
    if (known == out.pick.types.end() && out.types.size() < max_types) {
      known = out.pick.types.emplace(values, static_cast<std::uint32_t>(out.types.size())).first;
      out.types.push_back({});
      out.types.back().name = name_of(out.pick.keywords, values, names);
      out.types.back().shortest = message.size;
    }
    const auto type = known == out.pick.types.end() ? 0U : known->second;
    auto& entry = out.types[type];
    ++entry.seen;
    entry.shortest = std::min(entry.shortest, message.size);
    entry.longest = std::max(entry.longest, message.size);
    out.type_by_message.push_back(type);
  }
  out.pick.fallback = out.types.size() == max_types ? 0 : most_frequent(out.types);
  return out;
}

std::vector<transition> count_transitions(const traffic_group& group,
                                          const std::vector<std::uint32_t>& type_by_message) {
  std::unordered_map<std::uint32_t, std::uint32_t> last_type;
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::uint64_t> seen;
  for (std::size_t i = 0; i < type_by_message.size(); ++i) {
    const auto [entry, inserted] =
        last_type.try_emplace(group.messages[i].flow, type_by_message[i]);
    if (!inserted) ++seen[{entry->second, type_by_message[i]}];
    entry->second = type_by_message[i];
  }
  std::vector<transition> out;
  for (const auto& [pair, count] : seen) out.push_back({pair.first, pair.second, count});
  return out;
}

}  // namespace troupe::grammar
