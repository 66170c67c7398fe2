#include "runtime/discovery/cli/hints.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "actors/discovery/pipeline/formats/format_rows.hpp"
#include "actors/discovery/pipeline/grammar/message_body.hpp"
#include "actors/discovery/pipeline/questions/hint_text.hpp"

namespace troupe::cli {
namespace {

bool is_applied(const field_hint& hint, const format& inferred) {
  return std::ranges::any_of(inferred.types, [&](const message_type& type) {
    const auto has_name = [&](const auto& row) {
      return row.source != nullptr && row.source->name.starts_with(hint.name) &&
             std::ranges::count(row.source->evidence, grammar::hint_evidence) > 0;
    };
    return (hint.type.empty() || hint.type == type.name) &&
           std::ranges::any_of(formats::rows_of(type.elements), has_name);
  });
}

}  // namespace

result<std::string> read_small_file(const std::string& path) {
  std::string text(std::size_t{4} << 20U, '\0');
  std::ifstream stream(path, std::ios::binary);
  stream.read(text.data(), std::ssize(text));
  if (!stream.eof())
    return error{errc::bad_input, path + ": cannot be read, or has more than 4 MiB"};
  text.resize(static_cast<std::size_t>(stream.gcount()));
  return text;
}

result<std::vector<field_hint>> load_hints(const std::vector<std::string>& texts,
                                           const std::string& file) {
  const auto content = file.empty() ? result<std::string>("") : read_small_file(file);
  if (!content) return content.error();
  std::vector<std::pair<std::string, std::string>> sources;  // origin and text
  std::istringstream lines(*content);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number)
    if (!trimmed(line).empty() && line.front() != '#')
      sources.emplace_back(file + ", line " + std::to_string(number) + ": ", line);
  for (const auto& text : texts) sources.emplace_back("--hint ", text);
  std::vector<field_hint> hints;
  for (const auto& [origin, text] : sources) {
    auto hint = questions::parse_hint(text);
    if (!hint) return error{errc::bad_input, origin + hint.error().text};
    hints.push_back(*std::move(hint));
  }
  return hints;
}

error save_hints(std::span<const field_hint> hints, const std::string& file) {
  const auto before = read_small_file(file);
  std::ofstream stream(file, std::ios::app);
  if (before && !before->empty() && !before->ends_with('\n')) stream << '\n';
  for (const auto& hint : hints) stream << questions::hint_text(hint) << '\n';
  return stream.flush() ? error{} : error{errc::bad_input, "cannot write " + file};
}

void hint_usage::add(const format& inferred) {
  has_format_ = true;
  has_binary_format_ |= !inferred.is_text;
  std::erase_if(unused_, [&](const field_hint& hint) { return is_applied(hint, inferred); });
}

std::vector<std::string> hint_usage::errors() const {
  std::vector<std::string> texts;
  if (!has_format_) return texts;
  for (const auto& hint : unused_)
    texts.push_back(concat(
        {"the hint \"", questions::hint_text(hint), "\" was not used: ",
         !has_binary_format_ && hint.inferred_name.empty()
             ? "in text, give the name of a field instead of its offset"
             : "no such type has this field, or these bytes before its checksum in all messages"}));
  return texts;
}

}  // namespace troupe::cli
