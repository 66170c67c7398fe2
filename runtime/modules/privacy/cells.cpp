#include "runtime/modules/privacy/cells.hpp"

#include "runtime/modules/privacy/catalog.hpp"

namespace troupe::privacy {
namespace {

bool is_json_text(const std::string& text) {
  return text.find('\0') == std::string::npos && json::accept(text);
}

// It looks at one string at a time, so the depth of the document does not matter.
std::vector<mention> string_literals(const std::string& text, bool with_keys) {
  std::vector<mention> strings;
  for (std::size_t start = text.find('"'); start != std::string::npos;) {
    std::size_t end = start + 1;
    while (text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
    const std::size_t next = text.find_first_not_of(" \t\r\n", ++end);
    if (with_keys || next == std::string::npos || text[next] != ':')
      strings.push_back({start, end - start});
    start = text.find('"', end);
  }
  return strings;
}

std::string redacted_json(const std::string& text, const subject_matcher& subject) {
  if (!is_json_text(text)) return subject.redact(text);
  const std::vector<mention> strings = string_literals(text, subject.is_address());
  return replace_mentions(text, strings, [&](const mention& each) {
    const std::string literal = text.substr(each.offset, each.size);
    const auto content = json::parse(literal).get<std::string>();
    return subject.occurs_in(content) ? json_text(subject.redact(content)) : literal;
  });
}

}  // namespace

std::vector<std::string> strings_in_json(const std::string& text) {
  std::vector<std::string> strings;
  if (!is_json_text(text)) return strings;
  for (const mention& each : string_literals(text, true))
    strings.push_back(json::parse(text.substr(each.offset, each.size)).get<std::string>());
  return strings;
}

bool names_subject(data_form form, const std::string& value, const subject_matcher& subject) {
  switch (form) {
    case data_form::user: return subject.is_user(value);
    case data_form::bytes: return subject.occurs_in_bytes(value);
    case data_form::json:
      return (value.find('\\') != std::string::npos || subject.occurs_in(value)) &&
             redacted_json(value, subject) != value;
    case data_form::text: break;
  }
  return subject.occurs_in(value);
}

std::string redacted(data_form form, const std::string& value, const subject_matcher& subject) {
  if (form == data_form::user && !subject.is_address()) return subject.replacement();
  return form == data_form::json ? redacted_json(value, subject) : subject.redact(value);
}

bool removes_row(const personal_column& column, const subject_matcher& subject) {
  return column.form == data_form::bytes ||
         (column.action == on_erasure::remove_row &&
          (subject.is_address() || column.form == data_form::user));
}

}  // namespace troupe::privacy
