#include "actors/apps/detection/outside/policy_zone.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

namespace troupe::detection {
namespace {

std::vector<std::string> split_at(std::string_view text, std::string_view separators) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::size_t size = std::min(text.find_first_of(separators), text.size());
    if (size > 0) parts.emplace_back(text.substr(0, size));
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return parts;
}

/// A line of a zone file (RFC 1035, 5.1): [OWNER] [TTL] [IN] TYPE DATA, or a directive and its argument.
struct zone_record {
  explicit zone_record(std::string_view line) {
    std::vector<std::string> words =
        split_at(tables::lower_case(line.substr(0, line.find_first_of(";#"))), " \t\r()");
    const auto is_ttl_or_class = [](const std::string& word) {
      return word == "in" ||
             (tables::is_digit(word.front()) && word.find('.') == std::string::npos);
    };
    auto word = words.begin();
    if (word == words.end()) return;
    const bool is_indented = line.front() == ' ' || line.front() == '\t';
    if (!is_indented || word->find('.') != std::string::npos) owner = *word++;
    if (!owner.starts_with('$')) word = std::find_if_not(word, words.end(), is_ttl_or_class);
    if (word != words.end()) type = *word++;
    if (word != words.end()) data = *word;
  }

  std::string owner;  // empty means that of the record above
  std::string type;
  std::string data;
};

/// Reads 24.0.2.0.192 as 192.0.2.0/24, and 48.zz.1.db8.2001 as 2001:db8:1::/48.
result<indicator> network_of_trigger(std::string_view labels) {
  std::vector<std::string> parts = split_at(labels, ".");
  if (parts.size() < 2) return error{errc::bad_input, "it is no network such as 192.0.2.0/24"};
  const std::string length = parts.front();
  parts.erase(parts.begin());
  std::ranges::reverse(parts);
  const bool is_v4 = parts.size() == 4 && std::ranges::count(parts, "zz") == 0;
  std::string text = join(parts, is_v4 ? "." : ":");
  if (const std::size_t gap = text.find("zz"); gap != std::string::npos)
    text = concat(
        {text.substr(0, gap), gap == 0 || gap + 2 == text.size() ? ":" : "", text.substr(gap + 2)});
  return indicator::parse(concat({text, "/", length}));
}

class zone_reader {
 public:
  explicit zone_reader(indicator_list& list) : list_(list) {}

  void read_line(std::string_view line, indicator_list::line_number number) {
    const std::string_view content = line.substr(0, line.find_first_of(";#"));
    // Brackets continue a record, as that of the SOA, in the next lines.
    const bool is_continued = is_in_brackets_ && (line.starts_with(' ') || line.starts_with('\t'));
    const std::size_t bracket = content.find_last_of("()");
    if (bracket != std::string_view::npos) is_in_brackets_ = content[bracket] == '(';
    if (is_continued || trimmed(content).empty() || trimmed(content) == ")") return;
    const zone_record record(line);
    if (record.owner == "$ttl") return;
    if (record.owner == "$origin") return set_origin(record.type);
    if (!record.owner.empty()) owner_ = absolute(record.owner);
    if (record.type == "soa") apex_ = owner_;
    if (record.type == "soa" || owner_ == apex_) return;
    if (!tables::is_among(record.type, "cname a aaaa txt dname mx"))
      return list_.skip("it is no record of a policy zone", line, number);
    add_trigger(record, line, number);
  }

 private:
  /// Names have a dot behind each label, so the root is empty.
  [[nodiscard]] std::string absolute(const std::string& name) const {
    if (name == "@") return origin_;
    if (name == ".") return {};
    return name.ends_with('.') ? name : concat({name, ".", origin_});
  }

  void set_origin(const std::string& name) {
    origin_ = absolute(name);
    if (apex_.empty() && owner_.empty()) apex_ = origin_;
  }

  void add_trigger(const zone_record& record, std::string_view line,
                   indicator_list::line_number number) {
    std::string_view name = owner_;
    if (name.ends_with(concat({".", apex_}))) name.remove_suffix(apex_.size());
    // The oldest form of an exception names the trigger itself.
    const bool is_exception =
        record.type == "cname" && (record.data.starts_with("rpz-passthru") || record.data == name);
    if (name.ends_with('.')) name.remove_suffix(1);
    const std::string_view kind = name.substr(name.rfind('.') + 1);
    if (tables::is_among(kind, "rpz-client-ip rpz-nsdname rpz-nsip"))
      return list_.skip("it is a policy for clients or name servers", line, number);
    if (record.data.starts_with("rpz-tcp-only"))
      return list_.skip_on_purpose("the zone does not block it", line, number);
    result<indicator> entry = kind == "rpz-ip" ? network_of_trigger(name.substr(0, name.rfind('.')))
                                               : indicator::parse(name);
    if (entry && is_exception) entry->scope = name_scope::name_only;
    if (entry && name.starts_with("*.")) entry->scope = name_scope::below_only;
    if (is_exception) return list_.add_exception(entry, name, number);
    list_.add(entry, name, number);
  }

  indicator_list& list_;
  std::string apex_;  // the name of the zone, which is no part of a trigger
  std::string origin_;
  std::string owner_;
  bool is_in_brackets_ = false;
};

}  // namespace

bool is_policy_zone(std::string_view head) {
  while (!head.empty()) {
    const zone_record record(tables::take_line(head));
    const bool is_action =
        record.data == "." || record.data == "*." || record.data.starts_with("rpz-");
    if (record.owner == "$origin" || record.owner == "$ttl" ||
        (record.type == "soa" && record.data.ends_with('.')) ||
        (record.type == "cname" && is_action))
      return true;
  }
  return false;
}

void read_policy_zone(list_text& text, indicator_list& list) {
  zone_reader reader(list);
  while (const std::optional<std::string_view> line = text.take_line()) {
    if (line->size() > list_text::max_line_bytes) {
      list.skip(list_text::too_long, *line, text.line());
    } else if (const result<std::string_view> checked = tables::utf8_line(*line); !checked) {
      list.skip(checked.error().text, *line, text.line());
    } else {
      reader.read_line(*checked, text.line());
    }
  }
}

}  // namespace troupe::detection
