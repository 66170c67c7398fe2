#include "actors/apps/detection/outside/list_rows.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>

namespace troupe::detection {
namespace {

constexpr std::string_view list_separators = "\t,;|";

enum class column_role : std::uint8_t { other, value, url, host, port, first, last, type, removal };

/// In lower case, with letters and digits only.
std::string bare_word(std::string_view text) {
  std::string word = tables::lower_case(text);
  std::erase_if(word, [](char c) { return !tables::is_digit(c) && (c < 'a' || c > 'z'); });
  return word;
}

column_role role_of_heading(std::string_view heading) {
  static constexpr auto roles = std::to_array<std::pair<column_role, std::string_view>>(
      {{column_role::value,
        "indicator indicators ioc iocs iocvalue indicatorvalue value data observable"},
       {column_role::url, "url urls uri"},
       {column_role::host,
        "ip ips ipv4 ipv6 ipaddress ipaddr address dstip destip destinationip c2 c2ip network cidr "
        "subnet range domain domains domainname fqdn host hostname"},
       {column_role::port, "port dstport destport destinationport c2port"},
       {column_role::first, "start startip ipstart firstip ipfrom"},
       {column_role::last, "end endip ipend lastip ipto"},
       {column_role::type, "type indicatortype ioctype"},
       {column_role::removal, "metaremove metawhitelist revoked"}});
  const std::string word = bare_word(heading);
  for (const auto& [role, words] : roles)
    if (!word.empty() && tables::is_among(word, words)) return role;
  return column_role::other;
}

// Types have no common names, so those are recognised whose values could pass for a domain or a URL.
bool is_foreign_type(std::string_view type) {
  const std::string word = bare_word(type);
  const auto has = [&](std::string_view part) { return word.find(part) != std::string::npos; };
  return tables::is_among(word, "link reference description comment text") ||
         std::ranges::any_of(
             std::array{"file", "hash", "md5", "sha1", "sha2", "email", "software", "username"},
             has);
}

bool is_list_comment(std::string_view line) {
  return line.starts_with('#') || line.starts_with(';') || line.starts_with('!') ||
         line.starts_with("//");
}

// A URL may have a comma, so a table without headings is known by a separator in nearly all of its lines.
char common_separator(std::string_view head) {
  std::size_t lines = 0;
  std::array<std::size_t, list_separators.size()> counts{};
  while (!head.empty()) {
    const std::string_view line = trimmed(tables::take_line(head));
    if (line.empty() || is_list_comment(line)) continue;
    ++lines;
    for (std::size_t i = 0; i < counts.size(); ++i)
      if (line.find(list_separators[i]) != std::string_view::npos) ++counts[i];
  }
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (lines > 1 && counts[i] * 5 >= lines * 4) return list_separators[i];
  return ' ';
}

bool is_one_address(const result<indicator>& entry) {
  return entry && entry->name.empty() && entry->first == entry->last && entry->port == 0;
}

class row_reader {
 public:
  row_reader(list_text& text, indicator_list& list)
      : text_(text), list_(list), separator_(common_separator(text.buffered())) {}

  void read() {
    while (const std::optional<std::string_view> line = text_.take_line()) {
      line_ = text_.line();
      if (line->size() > list_text::max_line_bytes) {
        list_.skip("a line has at most 64 KiB", *line, line_);
      } else {
        read_line(*line);
      }
    }
  }

 private:
  void read_line(std::string_view line) {
    const bool is_ascii = std::ranges::all_of(line, [](unsigned char c) { return c < 128; });
    const std::string plain = is_ascii ? refanged(line) : refanged(without_typography(line));
    const std::string_view content = trimmed(plain);
    if (content.find_first_not_of("\t,;|\"-: ") == std::string_view::npos) return;
    // Only Zeek's files have headings again. A row such as "url,(none)" must not pass for them.
    const bool may_be_headings =
        (list_.size() == 0 && !has_rows_) || content.starts_with("#fields");
    if (may_be_headings && read_headings(content)) return;
    if (is_list_comment(content)) return;
    if (content.starts_with("alert ") && content.find("sid:") != std::string_view::npos)
      return list_.skip("it is a rule of Suricata; pass the file to --suricata", content, line_);
    if (!roles_.empty() && read_row(plain)) return;
    read_words(content);
  }

  static std::string without_typography(std::string_view line) {
    std::string text = tables::with_ascii_forms(tables::to_utf8(line));
    for (const std::string_view invisible : {"\xef\xbb\xbf", "\xe2\x80\x8b"})
      for (auto offset = text.find(invisible); offset != std::string::npos;
           offset = text.find(invisible, offset))
        text.erase(offset, invisible.size());
    return text;
  }

  // Feeds also put their headings into a comment.
  bool read_headings(std::string_view line) {
    const bool is_comment = line.starts_with('#');
    if (is_comment) line = trimmed(line.substr(line.starts_with("#fields") ? 7 : 1));
    const std::size_t offset = line.find_first_of(list_separators);
    if (offset == std::string_view::npos)
      return line.find('.') == std::string_view::npos &&
             role_of_heading(line) != column_role::other;
    const char separator = line[offset];
    std::vector<column_role> roles;
    for (const std::string& cell : tables::take_row(line, separator).cells) {
      // A row such as "domain,a.example" is none, but Zeek has headings such as meta.source.
      if (is_entry(indicator::parse(cell)) && !cell.starts_with("meta.")) return false;
      roles.push_back(role_of_heading(cell));
    }
    const auto has = [&](column_role role) { return std::ranges::count(roles, role) > 0; };
    if (!has(column_role::value) && !has(column_role::url) && !has(column_role::host) &&
        !(has(column_role::first) && has(column_role::last)))
      return false;
    roles_ = std::move(roles);
    separator_ = separator;
    return true;
  }

  /// Returns false for a line that is no row of the table.
  bool read_row(std::string_view line) {
    std::string_view rest = line;
    tables::table_row row = tables::take_row(rest, separator_);
    for (std::string whole(line); row.has_open_quote && whole.size() < list_text::max_line_bytes;) {
      const std::optional<std::string_view> next = text_.take_line();
      if (!next) break;
      rest = whole.append(" ").append(refanged(*next));
      if (next->find('"') != std::string_view::npos) row = tables::take_row(rest, separator_);
    }
    if (row.has_open_quote) {
      list_.skip("its quote is not closed, so the lines behind it are lost as well", line, line_);
      return true;
    }
    if (row.cells.size() == 1) return false;
    has_rows_ = true;
    add_row(row, roles_in(row), line);
    return true;
  }

  // Beside a column `data`, a column `indicator` may hold the type.
  [[nodiscard]] std::vector<column_role> roles_in(const tables::table_row& row) const {
    std::vector<column_role> roles = roles_;
    const auto first = std::ranges::find(roles, column_role::value);
    if (std::ranges::count(roles, column_role::value) < 2) return roles;
    if (is_entry(indicator::parse(row[static_cast<std::size_t>(first - roles.begin())]))) {
      std::replace(first + 1, roles.end(), column_role::value, column_role::other);
    } else {
      *first = column_role::type;
    }
    return roles;
  }

  void add_row(const tables::table_row& row, const std::vector<column_role>& roles,
               std::string_view line) {
    const auto cell = [&](column_role role) -> const std::string& {
      const auto found = std::ranges::find(roles, role);
      return row[found == roles.end() ? row.cells.size()
                                      : static_cast<std::size_t>(found - roles.begin())];
    };
    if (tables::is_among(bare_word(cell(column_role::removal)), "t true"))
      return list_.skip("the list has withdrawn it", line, line_);
    if (is_foreign_type(cell(column_role::type)))
      return list_.skip("its type is no address, domain or URL", line, line_);
    if (is_one_address(indicator::parse(cell(column_role::first)))) {
      const std::string range = concat({cell(column_role::first), "-", cell(column_role::last)});
      return list_.add(indicator::parse(range), range, line_);
    }
    // The host beside a URL may serve much else.
    for (const column_role role : {column_role::value, column_role::url, column_role::host}) {
      const std::size_t earlier = cells_;
      for (std::size_t i = 0; i < roles.size(); ++i)
        if (roles[i] == role) add_cell(std::string(trimmed(row[i])), cell(column_role::port));
      if (cells_ > earlier) return;
    }
    list_.skip("its column of indicators is empty", line, line_);
  }

  void add_cell(std::string text, std::string_view ports) {
    if (text.empty() || text == "-") return;
    ++cells_;
    // MISP joins two values by a bar, as in 192.0.2.1|443.
    if (const std::size_t bar = text.find('|'); bar < text.find('/')) {
      if (parse_number<std::uint16_t>(std::string_view(text).substr(bar + 1))) {
        text[bar] = ':';
      } else {
        text.resize(bar);
      }
    }
    result<indicator> entry = indicator::parse(text);
    if (!is_one_address(entry) || tables::is_among(bare_word(ports), "any all na nan none null"))
      return list_.add(entry, text, line_);
    do {
      const std::string_view port = ports.substr(0, ports.find_first_of(",;|"));
      ports.remove_prefix(std::min(ports.size(), port.size() + 1));
      list_.add(with_port(*entry, trimmed(port)), text, line_);
    } while (!ports.empty());
  }

  // A spreadsheet may write 443.0.
  static result<indicator> with_port(indicator entry, std::string_view text) {
    if (text.empty() || text == "-") return entry;
    const auto port =
        parse_number<std::uint16_t>(text.ends_with(".0") ? text.substr(0, text.size() - 2) : text);
    if (!port) return error{errc::bad_input, "its port is no number from 1 to 65535"};
    entry.port = *port;
    return entry;
  }

  [[nodiscard]] std::vector<std::string> words_of(std::string_view line) const {
    if (line.starts_with("||") && line.ends_with('^'))  // of a blocker of advertisements
      return {std::string(line.substr(2, line.size() - 3))};
    line = trimmed(line.substr(0, std::min(line.find(" #"), line.find("\t#"))));
    if (const std::size_t dash = line.find(" - "); dash != std::string_view::npos &&
                                                   address::parse(line.substr(0, dash)) &&
                                                   indicator::parse(line))
      return {std::string(line)};
    std::string spaced(line);
    std::ranges::replace(spaced, '\t', ' ');
    std::string_view rest = spaced;
    std::vector<std::string> words = tables::take_row(rest, ' ').cells;
    const std::size_t offset = line.find_first_of(list_separators);
    if (offset == std::string_view::npos || words.empty()) return words;
    if (words[0].find(separator_) == std::string::npos && is_entry(indicator::parse(words[0])))
      return words;
    return tables::take_row(line, separator_ == ' ' ? line[offset] : separator_).cells;
  }

  // Without headings, a line has a hosts file's names, nothing but indicators, or one among remarks.
  void read_words(std::string_view line) {
    std::vector<std::string> words = words_of(line);
    std::erase_if(words, [](const std::string& word) {
      return word.find_first_not_of(list_separators) == std::string::npos;
    });
    if (words.empty()) return;
    std::vector<result<indicator>> entries;
    entries.reserve(words.size());
    for (const std::string& word : words) entries.push_back(indicator::parse(trimmed(word)));
    if (words.size() == 1) return list_.add(entries[0], words[0], line_);
    if (is_hosts_line(words[0], entries[1])) return add_hosts_names(words, entries);
    if (are_ends_of_network(entries[0], entries[1]))
      return list_.add(indicator{.first = entries[0]->first, .last = entries[1]->first}, line,
                       line_);
    if (!is_entry(entries[0]) && is_foreign_type(words[0]))
      return list_.skip("its type is no address, domain or URL", line, line_);
    if (std::ranges::all_of(entries, is_entry) && line.find("://") == std::string_view::npos) {
      for (std::size_t i = 0; i < words.size(); ++i) list_.add(entries[i], words[i], line_);
      return;
    }
    const std::size_t best = likeliest(entries);
    // A sentence may name a site, such as that of the list's author.
    const bool is_prose =
        best > 0 && line.find_first_of(list_separators) == std::string_view::npos &&
        role_of_heading(words[best - 1]) == column_role::other && !entries[best]->name.empty();
    if (is_prose || !is_entry(entries[best]))
      return list_.skip("it is no address, domain or URL", line, line_);
    list_.add(entries[best], words[best], line_);
  }

  void add_hosts_names(const std::vector<std::string>& words,
                       const std::vector<result<indicator>>& entries) {
    for (std::size_t i = 1; i < words.size(); ++i)
      if (words[i].find('.') != std::string::npos && words[i] != "localhost.localdomain" &&
          words[i] != words[0])
        list_.add(entries[i], words[i], line_);
  }

  static bool is_entry(const result<indicator>& entry) {
    return entry && (entry->name.empty() || entry->name.find('.') != std::string::npos);
  }

  static std::size_t likeliest(const std::vector<result<indicator>>& entries) {
    const auto rank = [](const result<indicator>& each) {
      if (!is_entry(each)) return 0;
      return each->is_unmistakable() ? 2 : 1;
    };
    return static_cast<std::size_t>(std::ranges::max_element(entries, {}, rank) - entries.begin());
  }

  static bool is_hosts_line(std::string_view first, const result<indicator>& second) {
    const std::optional<address> sink = address::parse(first.substr(0, first.find('%')));
    if (!sink || !is_special_address(*sink)) return false;
    const bool is_no_host = !indicator{.first = *sink, .last = *sink}.defect().empty();
    return is_no_host ||
           (second && !second->name.empty() && (is_entry(second) || second->name == "localhost"));
  }

  static bool are_ends_of_network(const result<indicator>& first, const result<indicator>& last) {
    return is_one_address(first) && is_one_address(last) && first->first < last->first &&
           first->first.bytes.back() == 0 && last->first.bytes.back() == 255;
  }

  list_text& text_;
  indicator_list& list_;
  char separator_;
  std::vector<column_role> roles_;  // empty without headings
  indicator_list::line_number line_ = 0;
  bool has_rows_ = false;
  std::size_t cells_ = 0;  // that were taken for indicators
};

}  // namespace

void read_list_rows(list_text& text, indicator_list& list) { row_reader(text, list).read(); }

}  // namespace troupe::detection
