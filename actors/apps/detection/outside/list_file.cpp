#include "actors/apps/detection/outside/list_file.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <utility>

#include "actors/apps/detection/outside/json_list.hpp"
#include "actors/apps/detection/outside/list_rows.hpp"
#include "actors/apps/detection/outside/policy_zone.hpp"

namespace troupe::detection {
namespace {

error read_any_list(list_text& text, indicator_list& list, const column_choice& choice) {
  std::string_view head = trimmed(text.buffered());
  while (is_list_comment(head)) {
    tables::take_line(head);
    head = trimmed(head);
  }
  if (trimmed(text.buffered()).starts_with('<'))
    return {errc::bad_input, "it is HTML or XML; export the list as STIX 2, CSV or plain text"};
  // A bracket also begins an address of IPv6 with a port.
  const std::string_view inner = head.starts_with('[') ? trimmed(head.substr(1)) : head;
  if (inner.starts_with('{') || (head.starts_with('[') && inner.starts_with('"'))) {
    while (text.buffered().data() != head.data()) text.take_byte();
    return read_json_list(text, list, choice);
  }
  if (!choice.empty() || !is_policy_zone(text.buffered()))
    return read_list_rows(text, list, choice);
  read_policy_zone(text, list);
  return {};
}

// The standard input is for the traffic.
result<std::unique_ptr<ingest::byte_source>> open_list(const std::string& path) {
  return ingest::open_file(path == "-" ? "./-" : path, {}, {});
}

std::optional<std::string> column_for(std::string_view path, std::string_view setting) {
  if (setting.find('=') == std::string_view::npos) return std::string(setting);
  for (const std::string_view name : {path, path.substr(path.rfind('/') + 1)})
    if (setting.starts_with(concat({name, "="})))
      return std::string(setting.substr(name.size() + 1));
  return std::nullopt;
}

}  // namespace

result<list_ptr> read_indicators(std::unique_ptr<ingest::byte_source> source,
                                 const std::string& name, const column_choice& choice) {
  list_text text(std::move(source));
  auto list = std::make_shared<indicator_list>(name);
  error problem = read_any_list(text, *list, choice);
  if (text.problem()) problem = text.problem();
  if (problem) return error{problem.code, concat({name, ": ", problem.text})};
  list->seal();
  if (const std::vector<std::string> warnings = list->warnings();
      list->is_blank() && !warnings.empty())
    return error{errc::bad_input, concat({join(warnings, "; "), "; no entry remains"})};
  return list_ptr(std::move(list));
}

result<std::vector<column_choice>> choices_for(const std::vector<std::string>& paths,
                                               const std::vector<std::string>& settings) {
  std::vector<column_choice> choices(paths.size());
  for (const std::string& setting : settings) {
    bool fits = false;
    for (std::size_t i = 0; i < paths.size(); ++i) {
      std::optional<std::string> column = column_for(paths[i], setting);
      if (!column) continue;
      choices[i].push_back(*std::move(column));
      fits = true;
    }
    if (!fits)
      return error{errc::bad_config,
                   concat({"the column ", tables::quoted_cell(setting),
                           " belongs to no list of indicators; write LIST=COLUMN with the path or "
                           "the file name of one"})};
  }
  return choices;
}

list_file::list_file(std::string path, opener open)
    : path_(std::move(path)), open_(open ? std::move(open) : open_list) {}

// A file that is absent, or a pipe, has a stamp that never changes.
list_file::file_stamp list_file::stamp() const {
  std::error_code absent;
  if (!std::filesystem::is_regular_file(path_, absent)) return {};
  return {std::filesystem::last_write_time(path_, absent),
          std::filesystem::file_size(path_, absent)};
}

result<list_ptr> list_file::read() {
  if (std::error_code absent; std::filesystem::is_directory(path_, absent))
    return error{errc::bad_input, concat({path_, ": it is a folder; name the lists in it"})};
  for (int attempt = 0; attempt < 2; ++attempt) {
    loaded_ = stamp();
    if (loaded_.second > list_text::max_bytes)
      return error{errc::too_large, concat({path_, ": ", list_text::too_large})};
    result<std::unique_ptr<ingest::byte_source>> source = open_(path_);
    if (!source) return source.error();
    result<list_ptr> content = read_indicators(*std::move(source), path_, choice_);
    if (stamp() == loaded_) return content;
  }
  return error{errc::unavailable,
               concat({path_, ": it changed while it was read; write a new file and rename it"})};
}

void list_file::load() {
  result<list_ptr> content = read();
  // A failed download leaves an empty file, or only the head of the list.
  if (content && (*content)->is_blank() && list_ && !list_->is_blank())
    content = error{errc::bad_input, concat({path_, ": it has become empty"})};
  problem_ = content ? error{} : content.error();
  if (content) list_ = *content;
  if (problem_)
    problem_.text += list_ ? "; its earlier entries hold" : "; detection goes on without this list";
}

bool list_file::refresh() {
  const file_stamp now = stamp();
  if (std::exchange(seen_, now) != now || now == loaded_) return false;
  load();
  return true;
}

}  // namespace troupe::detection
