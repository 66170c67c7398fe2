#include "runtime/apps/discovery/cli/hints.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <fstream>

#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/pipeline/formats/format_rows.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"
#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/signals/dbc.hpp"
#include "actors/files/input_file.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t small_file_bytes = std::size_t{4} << 20U;
constexpr std::size_t max_hints = 4096;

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

error add_hint(const std::string& text, loaded_hints& hints) {
  if (questions::is_signal_hint(text)) return questions::add_signal_hint(text, hints.signals);
  auto hint = questions::parse_hint(text);
  if (!hint) return hint.error();
  hints.fields.push_back(*std::move(hint));
  return {};
}

}  // namespace

result<std::string> read_small_file(const std::string& path) {
  return ingest::read_text_input(path, small_file_bytes, "readings and hints");
}

result<loaded_hints> load_hints(const std::vector<std::string>& texts, const std::string& file) {
  const auto content = file.empty() ? result<std::string>("") : read_small_file(file);
  if (!content) return content.error();
  std::vector<std::pair<std::string, std::string>> sources;  // origin and text
  std::string_view lines = *content;
  loaded_hints hints;
  if (signals::is_dbc(lines)) {
    auto stated = signals::read_dbc(std::exchange(lines, ""));
    if (!stated) return error{errc::bad_input, concat({file, ", ", stated.error().text})};
    hints.signals = *std::move(stated);
  }
  for (int number = 1; !lines.empty(); ++number) {
    const std::string plain = tables::with_ascii_forms(tables::take_line(lines));
    const std::string_view line = trimmed(std::string_view(plain).substr(0, plain.find('#')));
    if (line.empty() || line.starts_with("```")) continue;
    sources.emplace_back(file + ", line " + std::to_string(number) + ": ", line);
    if (sources.size() > max_hints)
      return error{errc::too_large,
                   concat({sources.back().first, "more than ", std::to_string(max_hints),
                           " hints, the limit of hints in a file; leave some out"})};
  }
  for (const auto& text : texts) sources.emplace_back("--hint ", text);
  for (const auto& [origin, text] : sources)
    if (const error wrong = add_hint(text, hints))
      return error{errc::bad_input, origin + wrong.text};
  return hints;
}

error save_hints(std::span<const std::string> hints, const std::string& file) {
  const auto bytes = tables::read_file(file, small_file_bytes, "hints");
  const auto before = bytes ? tables::decode_text(*bytes) : std::string();
  if (!before) return {errc::bad_input, concat({file, ": ", before.error().text})};
  if (signals::is_dbc(*before))
    return {errc::bad_input, file + " is a DBC file; save the hints in a file of their own"};
  std::ofstream stream(file, std::ios::app);
  if (!before->empty() && !before->ends_with('\n')) stream << '\n';
  for (const auto& hint : hints) stream << hint << '\n';
  return stream.flush() ? error{} : error{errc::bad_input, "cannot write " + file};
}

void hint_usage::add(const format& inferred) {
  has_format_ = true;
  has_binary_format_ |= !inferred.is_text;
  std::erase_if(unused_, [&](const field_hint& hint) { return is_applied(hint, inferred); });
}

void hint_usage::add(const traffic_group& group) {
  if (stated_.empty()) return;
  has_group_ = true;
  const signals::stated_message fitting = signals::stated_for(stated_, group);
  if (const std::string key = tables::lower_case(composed(group.name));
      stated_.contains(key) || !fitting.name.empty())
    seen_groups_.insert(key);
  for (const signals::bit_signal& source : fitting.signals) used_names_.insert(source.name);
  for (const std::string& reason : fitting.left_out)
    left_out_.insert(concat({group.name, ": a stated signal was not used: ", reason}));
}

// A DBC file usually has more messages than a log, so it is enough if one of them occurs.
std::vector<std::string> hint_usage::signal_errors() const {
  std::vector<std::string> texts(left_out_.begin(), left_out_.end());
  if (!has_group_) return texts;
  bool has_dbc = false;
  for (const auto& [group, stated] : stated_) {
    has_dbc |= !stated.name.empty();
    if (!stated.name.empty() || seen_groups_.contains(group)) continue;
    for (const signals::bit_signal& source : stated.signals)
      if (!group.empty() || !used_names_.contains(source.name))
        texts.push_back(
            concat({"the hint \"", questions::signal_hint_text(group, source),
                    "\" was not used: no such group has these bits in messages of one size"}));
  }
  if (has_dbc && seen_groups_.empty())
    texts.emplace_back(
        "the DBC file was not used: none of its identifiers occurs; for J1939, it needs the line "
        R"(BA_ "ProtocolType" "J1939";)");
  return texts;
}

std::vector<std::string> hint_usage::errors() const {
  std::vector<std::string> texts = signal_errors();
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
