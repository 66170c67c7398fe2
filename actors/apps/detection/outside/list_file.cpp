#include "actors/apps/detection/outside/list_file.hpp"

#include <troupe/support/text.hpp>

#include <fstream>
#include <utility>

#include "actors/apps/detection/outside/list_rows.hpp"
#include "actors/apps/detection/outside/stix_bundle.hpp"

namespace troupe::detection {
namespace {

error read_any_list(list_text& text, indicator_list& list) {
  const std::string_view head = trimmed(text.buffered());
  if (head.starts_with('<'))
    return {errc::bad_input, "it is HTML or XML; export the list as STIX 2, CSV or plain text"};
  // A bracket also begins an address of IPv6 with a port.
  const std::string_view inner = head.starts_with('[') ? trimmed(head.substr(1)) : head;
  if (inner.starts_with('{') || (head.starts_with('[') && inner.starts_with('"')))
    return read_stix_bundle(text, list);
  read_list_rows(text, list);
  return {};
}

}  // namespace

result<list_ptr> read_indicators(std::istream& input, const std::string& name) {
  list_text text(input);
  auto list = std::make_shared<indicator_list>(name);
  error problem = read_any_list(text, *list);
  if (text.problem()) problem = text.problem();
  if (problem) return error{problem.code, concat({name, ": ", problem.text})};
  if (const std::vector<std::string> warnings = list->warnings();
      list->size() == 0 && !warnings.empty())
    return error{errc::bad_input, concat({join(warnings, "; "), "; no entry remains"})};
  list->seal();
  return list_ptr(std::move(list));
}

list_file::list_file(std::string path, opener open)
    : path_(std::move(path)), open_(std::move(open)) {}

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
    const std::unique_ptr<std::istream> input =
        open_ ? open_(path_) : std::make_unique<std::ifstream>(path_, std::ios::binary);
    if (!*input)
      return error{errc::bad_input, concat({path_, ": ", std::generic_category().message(errno)})};
    result<list_ptr> content = read_indicators(*input, path_);
    if (stamp() == loaded_) return content;
  }
  return error{errc::unavailable,
               concat({path_, ": it changed while it was read; write a new file and rename it"})};
}

void list_file::load() {
  const result<list_ptr> content = read();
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
