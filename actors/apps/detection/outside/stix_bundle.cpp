#include "actors/apps/detection/outside/stix_bundle.hpp"

#include <nlohmann/json.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

namespace troupe::detection {
namespace {

/// Returns the next word or 'text' of a pattern, or an empty one at its end. Brackets only separate.
std::string take_pattern_word(std::string_view& pattern) {
  constexpr std::string_view gaps = " \t\r\n[](),";
  pattern.remove_prefix(std::min(pattern.find_first_not_of(gaps), pattern.size()));
  if (pattern.empty()) return {};
  std::string word;
  std::size_t size = 1;
  if (pattern.front() == '\'') {
    for (word = "'"; size < pattern.size() && pattern[size] != '\''; ++size)
      word += pattern[pattern[size] == '\\' && size + 1 < pattern.size() ? ++size : size];
    ++size;
  } else {
    if (pattern.front() != '=') size = pattern.find_first_of(" \t\r\n(),='", 1);
    word = pattern.substr(0, size);
  }
  pattern.remove_prefix(std::min(size, pattern.size()));
  return word;
}

/// Comparisons that AND joins.
struct pattern_clause {
  std::vector<std::string> values = {};
  std::uint16_t port = 0;
  bool is_usable = true;

  // To leave out a condition would make the indicator match more than its author meant.
  void add(std::string_view path, std::string_view operation, std::vector<std::string> operands) {
    const bool is_value =
        tables::is_among(path,
                         "ipv4-addr:value ipv6-addr:value domain-name:value url:value "
                         "network-traffic:dst_ref.value network-traffic:src_ref.value");
    const bool is_detail = tables::is_among(
        path,
        "network-traffic:dst_ref.type network-traffic:src_ref.type network-traffic:protocols[*] "
        "domain-name:resolves_to_refs[*].value");
    if (!tables::is_among(operation, "= IN ISSUBSET") || operands.empty()) {
      is_usable = false;
    } else if (is_value && values.empty()) {
      values = std::move(operands);
    } else if (path == "network-traffic:dst_port" && operands.size() == 1) {
      port = parse_number<std::uint16_t>(operands.front()).value_or(0);
      is_usable = is_usable && port != 0;
    } else {
      is_usable = is_usable && is_detail;
    }
  }
};

/// Returns the alternatives of a pattern, or nothing if AND also joins groups or whole observations.
std::vector<pattern_clause> clauses_of(std::string_view pattern) {
  const auto has = [&](std::string_view part) { return pattern.find(part) != std::string::npos; };
  if (has(") AND") || has("] AND") || has("AND (")) return {};
  std::vector<pattern_clause> clauses(1);
  for (std::string path = take_pattern_word(pattern); !path.empty();
       path = take_pattern_word(pattern)) {
    const std::string operation = take_pattern_word(pattern);
    std::vector<std::string> operands;
    std::string word = take_pattern_word(pattern);
    for (; !word.empty() && word != "AND" && word != "OR"; word = take_pattern_word(pattern)) {
      if (tables::is_among(word, "FOLLOWEDBY WITHIN REPEATS START")) return {};
      operands.push_back(word.starts_with('\'') ? word.substr(1) : word.substr(0, word.find(']')));
    }
    clauses.back().add(path, operation, std::move(operands));
    if (word == "OR") clauses.emplace_back();
  }
  return clauses;
}

/// Takes the events of the JSON parser, so that no tree is built.
class stix_collector {
 public:
  stix_collector(const list_text& text, indicator_list& list) : text_(text), list_(list) {}

  static bool null() { return true; }
  static bool binary(const nlohmann::json::binary_t& /*bytes*/) { return false; }
  static bool number_integer(std::int64_t /*value*/) { return true; }
  static bool number_unsigned(std::uint64_t /*value*/) { return true; }
  static bool number_float(double /*value*/, const std::string& /*text*/) { return true; }
  bool boolean(bool value) {
    if (key_ == "revoked" && !open_.empty()) open_.back().is_revoked = value;
    return true;
  }
  bool string(const std::string& value) {
    if (open_.empty()) return true;
    stix_object& object = open_.back();
    if (key_ == "type") object.is_indicator = equal_ignoring_case(trimmed(value), "indicator");
    if (key_ == "pattern_type") object.is_stix = value == "stix";
    if (key_ == "pattern") {
      object.pattern = value;
      object.line = text_.line();
    }
    return true;
  }
  bool key(const std::string& name) {
    key_ = name;
    return true;
  }
  bool start_object(std::size_t /*size*/) {
    open_.emplace_back();
    return open_.size() <= 64;
  }
  bool end_object() {
    if (open_.back().is_indicator || open_.back().line != 0) add(open_.back());
    open_.pop_back();
    return true;
  }
  bool start_array(std::size_t size) { return start_object(size); }
  bool end_array() { return end_object(); }
  static bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                          const std::exception& /*reason*/) {
    return false;
  }

  [[nodiscard]] bool has_indicators() const { return has_indicators_; }

 private:
  struct stix_object {
    std::string pattern = {};
    indicator_list::line_number line = 0;
    bool is_indicator = false;
    bool is_stix = true;
    bool is_revoked = false;
  };

  void add(const stix_object& object) {
    if (object.line == 0 || !object.is_indicator)
      return list_.skip("it lacks a pattern or the type indicator", object.pattern,
                        std::max(object.line, text_.line()));
    has_indicators_ = true;
    if (object.is_revoked)
      return list_.skip("the list has withdrawn it", object.pattern, object.line);
    std::vector<pattern_clause> clauses;
    if (object.is_stix) clauses = clauses_of(object.pattern);
    if (clauses.empty()) clauses.emplace_back();
    for (const pattern_clause& clause : clauses) add_clause(clause, object);
  }

  void add_clause(const pattern_clause& clause, const stix_object& object) {
    if (!clause.is_usable || clause.values.empty())
      return list_.skip(
          "its pattern asks for other things than an address, a port, a domain or a URL",
          object.pattern, object.line);
    for (const std::string& value : clause.values) {
      result<indicator> entry = indicator::parse(refanged(trimmed(value)));
      if (entry && clause.port != 0) entry->port = clause.port;
      if (entry && entry->port != 0 && entry->first != entry->last)
        entry = error{errc::bad_input, "only a single address can have a port"};
      list_.add(entry, value, object.line);
    }
  }

  const list_text& text_;
  indicator_list& list_;
  std::vector<stix_object> open_;  // objects and arrays, the innermost last
  std::string key_;
  bool has_indicators_ = false;
};

/// Shows a `list_text` as a stream, byte by byte, so that its line is that of the parser.
class list_bytes : public std::streambuf {
 public:
  explicit list_bytes(list_text& text) : text_(text) {}

 private:
  int_type underflow() override {
    return text_.has_more() ? traits_type::to_int_type(text_.buffered().front())
                            : traits_type::eof();
  }
  int_type uflow() override {
    return text_.has_more() ? traits_type::to_int_type(text_.take_byte()) : traits_type::eof();
  }

  list_text& text_;
};

}  // namespace

error read_stix_bundle(list_text& text, indicator_list& list) {
  list_bytes bytes(text);
  std::istream input(&bytes);
  stix_collector collector(text, list);
  // Some tools write one object a line.
  while ((input >> std::ws).good()) {
    if (!nlohmann::json::sax_parse(input, &collector, nlohmann::json::input_format_t::json, false))
      return {errc::bad_input, concat({"line ", std::to_string(text.line()),
                                       ": the JSON is invalid, cut or deeper than 64 levels"})};
  }
  if (collector.has_indicators()) return {};
  return {errc::bad_input,
          "it is JSON without an indicator of STIX 2; export the list as STIX, CSV or plain text"};
}

}  // namespace troupe::detection
