#include "actors/apps/discovery/pipeline/grammar/status_codes.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/selection.hpp"

namespace troupe::grammar {

namespace {

/// Of a type with status codes. Chosen by hand; no measurement is recorded.
constexpr std::size_t min_messages = 4;

using counts = std::map<std::string, std::size_t>;

bool is_number(const std::string& word) {
  return !word.empty() && std::ranges::all_of(word, [](unsigned char character) {
    return std::isdigit(character) != 0;
  });
}

bool are_codes(const counts& seen) {
  const auto digits = seen.begin()->first.size();
  std::size_t messages = 0;
  for (const auto& [value, count] : seen) {
    if (!is_number(value) || value.size() != digits) return false;
    messages += count;
  }
  return messages >= min_messages && seen.size() > 1 && seen.size() * 2 <= messages;
}

}  // namespace

std::optional<last_keyword_filter> add_codes(const sample_list& samples, keyword_choice& choice) {
  if (choice.keywords.size() != 1 || choice.keywords[0].from != keyword::source::word) return {};
  const auto word = choice.keywords[0];
  const keyword next{keyword::source::word, word.offset + 1, 1};
  std::map<std::string, counts> codes_by_word;
  std::string first;
  std::string second;
  for (const auto& sample : samples) {
    parser::keyword_value(word, sample.bytes, sample.dir, first);
    parser::keyword_value(next, sample.bytes, sample.dir, second);
    ++codes_by_word[first][second];
  }
  last_keyword_filter out;
  for (const auto& [value, seen] : codes_by_word) {
    if (!are_codes(seen)) continue;
    for (const auto& [code, count] : seen) out[{value}].insert(code);
  }
  if (out.empty()) return {};
  choice.keywords.push_back(next);
  choice.evidence.push_back("word " + std::to_string(next.offset) + " is a code in " +
                            std::to_string(out.size()) + " of the types");
  return out;
}

}  // namespace troupe::grammar
