#include "actors/apps/detection/outside/list_rows.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>

#include "actors/apps/detection/outside/list_table.hpp"

namespace troupe::detection {
namespace {

constexpr std::string_view list_separators = "\t,;|";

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

/// Returns how many of these headings are known, or 0 unless they say where the indicators are. A comment, a title
/// or the remark behind a hash may read like "C2 domain" by chance, so there only plain headings count.
std::ptrdiff_t known_headings(const std::vector<std::string>& headings, bool is_comment) {
  using enum column_role;
  const auto is_hash = [](const std::string& cell) {
    return cell.size() >= 32 &&
           cell.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos;
  };
  const bool may_be_prose = is_comment || std::ranges::any_of(headings, is_hash) ||
                            std::ranges::count(headings, "") + 2 > std::ssize(headings);
  std::vector<column_role> roles(headings.size());
  std::ranges::transform(headings, roles.begin(),
                         may_be_prose ? role_of_plain_heading : role_of_heading);
  const auto has = [&](column_role role) { return std::ranges::count(roles, role) > 0; };
  const bool has_indicators =
      std::ranges::any_of(std::array{value, url, host, prefix, possible_url, possible_host}, has) ||
      (has(first) && has(last));
  return has_indicators ? std::ssize(roles) - std::ranges::count(roles, other) : 0;
}

bool is_column_number(const std::string& name) { return parse_number<unsigned>(name).has_value(); }

bool is_lone_heading(std::string_view line) {
  return line.find('.') == std::string_view::npos &&
         role_of_plain_heading(line) != column_role::other;
}

// A row such as "domain,a.example" has no headings, but Zeek has headings such as meta.source.
bool cannot_be_heading(const std::string& cell) {
  return is_entry(indicator::parse(cell)) && !cell.starts_with("meta.");
}

class row_reader {
 public:
  row_reader(list_text& text, indicator_list& list, const column_choice& choice)
      : text_(text),
        list_(list),
        choice_(choice),
        table_(list, choice),
        separator_(common_separator(text.buffered())) {}

  error read() {
    while (const std::optional<std::string_view> line = text_.take_line()) {
      line_ = text_.line();
      if (line->size() > list_text::max_line_bytes) {
        list_.skip(list_text::too_long, *line, line_);
      } else if (const result<std::string_view> checked = tables::utf8_line(*line); !checked) {
        list_.skip(checked.error().text, *line, line_);
        if (is_table_ && !is_list_comment(trimmed(*line))) skip_rest_of_row(std::string(*line));
      } else {
        read_line(*checked);
      }
    }
    // An empty file lacks no column.
    return has_content_ ? table_.finish() : error();
  }

 private:
  static constexpr std::string_view open_quote =
      "its quote is not closed, so the lines behind it are lost as well";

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
    has_content_ = true;
    if (content.starts_with("alert ") && content.find("sid:") != std::string_view::npos)
      return list_.skip("it is a rule of Suricata; pass the file to --suricata", content, line_);
    if (!is_table_ && !choice_.empty()) number_columns(content);
    if (is_table_ && read_row(plain)) return;
    if (!choice_.empty()) return list_.skip("it stands above the headings", content, line_);
    read_words(content);
  }

  static std::string without_typography(std::string_view line) {
    std::string text = tables::with_ascii_forms(line);
    for (const std::string_view invisible : {tables::utf8_mark, std::string_view("\xe2\x80\x8b")})
      for (auto offset = text.find(invisible); offset != std::string::npos;
           offset = text.find(invisible, offset))
        text.erase(offset, invisible.size());
    return text;
  }

  // Feeds also put their headings into a comment.
  bool read_headings(std::string_view line) {
    const bool is_comment = line.starts_with('#');
    if (is_comment) line = trimmed(line.substr(line.starts_with("#fields") ? 7 : 1));
    const bool is_one_cell = line.find_first_of(list_separators) == std::string_view::npos;
    if (is_one_cell && choice_.empty()) return is_lone_heading(line);
    const char separator = is_one_cell ? ',' : separator_of(line);
    const std::vector<std::string> headings = tables::take_row(line, separator).cells;
    list_columns columns(choice_);
    for (const std::string& heading : headings) {
      if (cannot_be_heading(heading)) return false;
      columns.add(heading, role_of_heading(heading));
    }
    const bool has_chosen_headings =
        !columns.missing_choice() && !std::ranges::all_of(choice_, is_column_number);
    // Headings may follow a title that looks like them, but a first row such as "(none),C2" replaces none.
    const std::ptrdiff_t known =
        has_chosen_headings ? std::ssize(headings) : known_headings(headings, is_comment);
    if (known == 0 || (!is_comment && known < known_headings_)) return false;
    known_headings_ = is_comment ? 0 : known;
    begin_table(std::move(columns), separator);
    return true;
  }

  // A row such as "domain|ip,..." has the separator of the other lines, and not its first one.
  [[nodiscard]] char separator_of(std::string_view line) const {
    const std::size_t offset = line.find_first_of(list_separators);
    const bool has_usual = separator_ != ' ' && line.find(separator_) != std::string_view::npos;
    return has_usual || offset == std::string_view::npos ? separator_ : line[offset];
  }

  void number_columns(std::string_view line) {
    if (!std::ranges::all_of(choice_, is_column_number)) return;
    const char separator = separator_of(line);
    list_columns columns(choice_);
    for (std::size_t count = tables::take_row(line, separator).cells.size(); count > 0; --count)
      columns.add("", column_role::other);
    if (!columns.missing_choice()) begin_table(std::move(columns), separator);
  }

  void begin_table(list_columns columns, char separator) {
    table_.replace_columns(std::move(columns));
    separator_ = separator;
    is_table_ = true;
  }

  /// Appends the further lines of a quoted cell to `whole`, which is the first line of a row.
  tables::table_row take_whole_row(std::string& whole) {
    std::string_view rest = whole;
    tables::table_row row = tables::take_row(rest, separator_);
    while (row.has_open_quote && whole.size() < list_text::max_line_bytes) {
      const std::optional<std::string_view> next = text_.take_line();
      if (!next) break;
      rest = whole.append(" ").append(refanged(*next));
      if (next->contains('"')) row = tables::take_row(rest, separator_);
    }
    return row;
  }

  // The further lines of a quoted cell must not pass for rows.
  void skip_rest_of_row(std::string whole) {
    if (take_whole_row(whole).has_open_quote) list_.skip(open_quote, whole, line_);
  }

  /// Returns false for a line that is no row of the table.
  bool read_row(std::string_view line) {
    std::string whole(line);
    tables::table_row row = take_whole_row(whole);
    if (const result<std::string_view> checked = tables::utf8_line(whole); !checked) {
      list_.skip(checked.error().text, line, line_);
      if (!row.has_open_quote) return true;
    }
    if (row.has_open_quote) {
      list_.skip(open_quote, line, line_);
      return true;
    }
    if (row.cells.size() == 1 && choice_.empty()) return false;
    has_rows_ = true;
    table_.add_row(std::move(row), line_);
    return true;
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
    if (line.starts_with("@@")) return read_exception(line);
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
    if (is_one_address(entries[0]) && is_one_address(entries[1]) &&
        add_network(entries[0]->first, entries[1]->first, line))
      return;
    if (!is_entry(entries[0]) && is_foreign_type(words[0]))
      return list_.skip("its type is no address, domain or URL", line, line_);
    if (std::ranges::all_of(entries, is_entry) && line.find("://") == std::string_view::npos) {
      for (std::size_t i = 0; i < words.size(); ++i) list_.add(entries[i], words[i], line_);
      return;
    }
    add_likeliest(words, entries, line);
  }

  void add_likeliest(const std::vector<std::string>& words,
                     const std::vector<result<indicator>>& entries, std::string_view line) {
    const std::size_t best = likeliest(entries);
    // A sentence may name a site, such as that of the list's author.
    const bool is_prose = best > 0 &&
                          line.find_first_of(list_separators) == std::string_view::npos &&
                          role_of_plain_heading(words[best - 1]) == column_role::other &&
                          !entries[best]->name.empty();
    if (is_prose || !is_entry(entries[best]))
      return list_.skip("it is no address, domain or URL", line, line_);
    list_.add(entries[best], words[best], line_);
    for (std::size_t i = best + 1; i < words.size() && separator_ != ' '; ++i)
      if (is_entry(entries[i]) && entries[i]->is_unmistakable())
        return doubt_once(
            has_left_cells_,
            concat({"without known headings, ", tables::quoted_cell(words[best]), " is used and ",
                    tables::quoted_cell(words[i]), " is not; ", list_columns::advice}));
  }

  // A blocker of advertisements allows a domain by @@||good.example^.
  void read_exception(std::string_view line) {
    const std::size_t end = line.find('^');
    if (!line.starts_with("@@||") || end == std::string_view::npos ||
        (end + 1 < line.size() &&
         !tables::is_among(line.substr(end + 1), "| $important |$important")))
      return list_.skip("it is an exception for some requests only", line, line_);
    list_.add_exception(indicator::parse(line.substr(4, end - 4)), line, line_);
  }

  /// Adds a network that is written by its two ends or with its mask. Two addresses are rarely such ends by chance,
  /// unless they are neighbours.
  bool add_network(const address& first, const address& second, std::string_view line) {
    if (const std::string mask = second.text(); mask.starts_with("255.") && prefix_length(mask)) {
      list_.add(network_of(first, mask), line, line_);
      return true;
    }
    if (first >= second || first.is_v4() != second.is_v4()) return false;
    const indicator range{.first = first, .last = second};
    const bool is_network = (range.is_network() && (second.bytes.back() & 3U) == 3) ||
                            (first.bytes.back() == 0 && second.bytes.back() == 255);
    if (is_network) {
      list_.add(range, line, line_);
    } else if (std::equal(first.bytes.begin(), first.bytes.end() - 2, second.bytes.begin())) {
      doubt_once(has_pairs_,
                 "two addresses are not read as a range; if they are one, write the headings start "
                 "and end above them");
    }
    return is_network;
  }

  void doubt_once(bool& is_reported, std::string_view sentence) {
    if (!std::exchange(is_reported, true))
      list_.add_doubt(concat({"line ", std::to_string(line_), ": ", sentence}));
  }

  void add_hosts_names(const std::vector<std::string>& words,
                       const std::vector<result<indicator>>& entries) {
    for (std::size_t i = 1; i < words.size(); ++i)
      if (words[i].find('.') != std::string::npos && words[i] != "localhost.localdomain" &&
          words[i] != words[0])
        list_.add(entries[i], words[i], line_);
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

  list_text& text_;
  indicator_list& list_;
  const column_choice& choice_;
  list_table table_;
  char separator_;
  indicator_list::line_number line_ = 0;
  std::ptrdiff_t known_headings_ = 0;  // outside of comments
  bool is_table_ = false;
  bool has_content_ = false;  // beside comments and headings
  bool has_rows_ = false;
  bool has_left_cells_ = false;
  bool has_pairs_ = false;
};

}  // namespace

error read_list_rows(list_text& text, indicator_list& list, const column_choice& choice) {
  return row_reader(text, list, choice).read();
}

}  // namespace troupe::detection
