#include "actors/modules/privacy/subject.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/printable_text.hpp"

namespace troupe::privacy {
namespace {

constexpr std::size_t no_offset = std::string_view::npos;
constexpr std::size_t pseudonym_bytes = 19;

std::string whole_address(std::string_view text) {
  const std::vector<mention> found = find_addresses(text);
  return found.size() == 1 && found[0].size == text.size() ? found[0].address : "";
}

// Beyond ASCII, the letters are those of two bytes from U+00C0 on: Latin, Greek, Cyrillic, Hebrew, Arabic.
// Scripts of three bytes often have no spaces between words.
bool begins_with_letter(std::string_view text) {
  if (text.empty()) return false;
  return is_alphanumeric(text[0]) || text[0] == '_' ||
         (utf8_size(text, 0) == 2 && text[0] != '\xc2');
}

bool ends_with_letter(std::string_view text) {
  const auto last = [&](std::size_t size) {
    return text.substr(text.size() - std::min(size, text.size()));
  };
  for (std::size_t size = 2; size <= 6; ++size) {
    if (escape_size(last(size)) == size) return false;
  }
  return begins_with_letter(last(text.size() >= 2 && utf8_size(last(2), 0) == 2 ? 2 : 1));
}

// A hyphen or a dot between letters is part of the word, as in ann-marie.
bool is_whole_word(std::string_view before, std::string_view after) {
  if (before.ends_with('-') || before.ends_with('.')) before.remove_suffix(1);
  if (after.starts_with('-') || after.starts_with('.')) after.remove_prefix(1);
  return !ends_with_letter(before) && !begins_with_letter(after);
}

// A pseudonym stands wherever its address stood, also next to a letter.
void find_word(std::string_view text, std::string_view word, bool is_whole,
               std::vector<mention>& out) {
  for (std::size_t offset = 0; offset + word.size() <= text.size(); ++offset) {
    if ((text[offset] | ' ') != (word[0] | ' ') ||
        !equal_ignoring_case(text.substr(offset, word.size()), word))
      continue;
    if (!is_whole || is_whole_word(text.substr(0, offset), text.substr(offset + word.size())))
      out.push_back({offset, word.size()});
  }
}

char byte_of_escape(std::string_view escape) {
  if (escape.size() == 2) {
    const std::size_t index = std::string_view("nrt").find(escape[1]);
    return index == no_offset ? escape[1] : std::string_view("\n\r\t")[index];
  }
  const bool is_octal = escape[0] == '\\' && is_decimal(escape[1]);
  return static_cast<char>(std::stoi(std::string(escape.substr(is_octal ? 1 : escape.size() - 2)),
                                     nullptr, is_octal ? 8 : 16));
}

std::string without_escapes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t size = escape_size(text);
    out.push_back(size == 0 ? text[0] : byte_of_escape(text.substr(0, size)));
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

// Decodes each run of pairs of digits. A space or a colon joins two runs.
std::string hex_runs_in(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    std::size_t size = 0;
    while (size < text.size() && hex_digit_value(text[size]) >= 0) ++size;
    const bool is_run = size > 0 && size % 2 == 0;
    std::size_t error_offset = 0;
    if (is_run) out += from_hex(text.substr(0, size), error_offset).value();
    text.remove_prefix(size);
    if (!is_run || !(text.starts_with(' ') || text.starts_with(':'))) out += "\xff\xfe\xfd";
    if (!text.empty()) text.remove_prefix(1);
  }
  return out;
}

// Bytes that Protobuf prints are escaped once, and again if that text is stored as JSON.
bool in_any_form(std::string_view bytes, const std::function<bool(std::string_view)>& is_in) {
  if (is_in(bytes) || is_in(hex_runs_in(bytes))) return true;
  const std::string once = without_escapes(bytes);
  return once.size() != bytes.size() && (is_in(once) || is_in(without_escapes(once)));
}

void visit_words(std::string_view text, std::size_t size, const candidate_visitor& visit) {
  for (std::size_t offset = 0; offset + size <= text.size(); ++offset) {
    if (is_whole_word(text.substr(0, offset), text.substr(offset + size)))
      visit(subject_kind::name, text.substr(offset, size));
  }
}

}  // namespace

void visit_candidates(std::string_view text, const subject_sizes& sizes,
                      const candidate_visitor& visit) {
  for (const std::size_t size : sizes.names) visit_words(text, size, visit);
  for (const mention& found : find_addresses(text)) {
    if (sizes.addresses.contains(found.address.size())) visit(subject_kind::address, found.address);
  }
  for (std::size_t dash = text.find('-', 2); dash != no_offset; dash = text.find('-', dash + 1)) {
    const std::string_view word = text.substr(dash - 2, pseudonym_bytes);
    if (equal_ignoring_case(word.substr(0, 2), "ip") &&
        is_pseudonym(concat({"ip", word.substr(2)})))
      visit(subject_kind::pseudonym, word);
  }
}

void visit_candidates_in_bytes(std::string_view bytes, const subject_sizes& sizes,
                               const candidate_visitor& visit) {
  in_any_form(bytes, [&](std::string_view form) {
    visit_candidates(form, sizes, visit);
    for (const std::size_t size : sizes.addresses) {
      for (std::size_t offset = 0; offset + size <= form.size(); ++offset)
        visit(subject_kind::address, form.substr(offset, size));
    }
    return false;
  });
}

result<std::string> canonical_subject(std::string_view text) {
  text = trimmed(text);
  if (text.empty() || text.size() > 256 || !is_printable_text(text)) {
    return error{errc::bad_input,
                 "a subject is an IP address, or a name of 1 to 256 bytes of UTF-8 in one line"};
  }
  std::string_view bare = text;
  if (bare.starts_with('[') && bare.ends_with(']')) bare = bare.substr(1, bare.size() - 2);
  if (const std::string address = whole_address(bare.substr(0, bare.find('%'))); !address.empty())
    return address_text(address);
  const bool is_like_ipv4 = std::ranges::count(text, '.') >= 2 &&
                            text.find_first_not_of("0123456789.:/*-, ") == no_offset;
  if (is_like_ipv4 || text.find("::") != no_offset || std::ranges::count(text, ':') > 5) {
    return error{
        errc::bad_input,
        "the subject is no valid IP address; give one address, without a port or a prefix"};
  }
  return std::string(text);
}

bool is_pseudonym(std::string_view text) {
  return text.size() == pseudonym_bytes && text.starts_with("ip-") &&
         text.find_first_not_of(hex_letters, 3) == no_offset;
}

bool has_pseudonym(std::string_view text) {
  for (std::size_t offset = text.find("ip-"); offset != no_offset;
       offset = text.find("ip-", offset + 1)) {
    if (is_pseudonym(text.substr(offset, pseudonym_bytes))) return true;
  }
  return false;
}

subject_matcher::subject_matcher(std::string text, std::string pseudonym, std::int64_t erasure,
                                 pseudonym_function pseudonym_of)
    : text_(std::move(text)),
      address_(whole_address(text_)),
      word_(std::move(pseudonym)),
      replacement_(concat({"erased-", std::to_string(erasure)})) {
  if (word_ == text_) word_.clear();
  if (address_.empty() && !is_number()) word_ = text_;
  if (is_pseudonym(text_)) pseudonym_of_ = std::move(pseudonym_of);
}

bool subject_matcher::is_address() const noexcept {
  return !address_.empty() || is_pseudonym(text_);
}

bool subject_matcher::is_number() const noexcept {
  return address_.empty() && !text_.empty() && text_.find_first_not_of("0123456789.-") == no_offset;
}

std::vector<mention> subject_matcher::find(std::string_view text) const {
  if (text.empty()) return {};
  if (is_everyone()) return {{0, text.size()}};
  std::vector<mention> found;
  if (!address_.empty() || pseudonym_of_) found = find_addresses(text);
  std::erase_if(found, [&](const mention& each) {
    if (!pseudonym_of_) return each.address != address_;
    return !equal_ignoring_case(pseudonym_of_(address_text(each.address)), text_);
  });
  if (!word_.empty()) find_word(text, word_, !is_address(), found);
  std::ranges::sort(found, {}, &mention::offset);
  return found;
}

bool subject_matcher::occurs_in_bytes(std::string_view bytes) const {
  return in_any_form(bytes, [&](std::string_view form) {
    return (!address_.empty() && form.find(address_) != no_offset) || occurs_in(form);
  });
}

std::string subject_matcher::redact(std::string_view text) const {
  return replace_mentions(text, find(text), [&](const mention&) { return replacement_; });
}

}  // namespace troupe::privacy
