#include "actors/apps/detection/outside/json_list.hpp"

#include <nlohmann/json.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <istream>

#include "actors/apps/detection/outside/list_table.hpp"
#include "actors/apps/detection/outside/stix_bundle.hpp"

namespace troupe::detection {
namespace {

/// Passes each object of a list to the reader of its kind.
class json_dispatcher {
 public:
  json_dispatcher(indicator_list& list, const column_choice& choice)
      : list_(list), table_(list, choice), stix_(list) {}

  /// `may_be_record` says whether it stands where a list has its records. Returns whether it was taken.
  bool add(const json_object& object, bool may_be_record) {
    if (object.find("to_ids") != nullptr && object.find("value") != nullptr) {
      add_attribute(object);
    } else if (stix_bundle::accepts(object)) {
      stix_.add(object);
    } else if (may_be_record && is_warning_list(object)) {
      add_warning_list(object);
    } else if (may_be_record && is_record(object)) {
      add_record(object);
    } else {
      return false;
    }
    return true;
  }

  [[nodiscard]] error finish() {
    stix_.finish();
    return table_.finish();
  }

 private:
  // Neither the other objects of STIX, such as observables, nor the answer to a failed request.
  static bool is_record(const json_object& object) {
    const std::string_view type = object["type"];
    const std::string_view failure = object["error"];
    return !object.members.empty() && !tables::is_among(type, "bundle metadata") &&
           !object["id"].starts_with(concat({type, "--"})) &&
           (failure.empty() || means_no(failure)) && object["errors"].empty();
  }

  static bool is_warning_list(const json_object& object) {
    return object.find("list") != nullptr && object.find("version") != nullptr &&
           tables::is_among(object["type"], "cidr hostname string substring regex");
  }

  void add_warning_list(const json_object& object) {
    const std::string_view type = object["type"];
    const bool is_pattern = type == "substring" || type == "regex";
    for (std::string_view values = object["list"]; !values.empty();) {
      const std::string_view value = tables::take_line(values);
      result<indicator> entry = is_pattern
                                    ? error{errc::bad_input, "it is a part or a pattern of a name"}
                                    : indicator::parse(value);
      if (entry && type == "string" && !value.starts_with('.'))
        entry->scope = name_scope::name_only;
      list_.add_exception(entry, value, object.line);
    }
  }

  // Its other members are no indicators, although `data` has the name of one.
  void add_attribute(json_object object) {
    std::erase_if(object.members, [](const json_object::member& member) {
      return !tables::is_among(member.key, "type value to_ids deleted");
    });
    object.line = object.find("value")->line;
    add_record(object);
  }

  void add_record(const json_object& object) {
    tables::table_row row;
    for (const json_object::member& member : object.members) {
      const std::optional<std::size_t> index = table_.columns().find_or_add(member.key);
      if (!index) continue;
      row.cells.resize(std::max(row.cells.size(), *index + 1));
      row.cells[*index] = refanged(tables::with_ascii_forms(member.text));
    }
    table_.add_row(std::move(row), object.line);
  }

  indicator_list& list_;
  list_table table_;
  stix_bundle stix_;
};

/// Takes the events of the JSON parser, so that no tree is built.
class json_collector {
 public:
  json_collector(const list_text& text, json_dispatcher& objects, const column_choice& choice)
      : text_(text), objects_(objects), has_choice_(!choice.empty()) {}

  static bool null() { return true; }
  static bool binary(const nlohmann::json::binary_t& /*bytes*/) { return false; }
  bool number_integer(std::int64_t value) { return string(std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return string(std::to_string(value)); }
  bool number_float(double /*value*/, const std::string& text) { return string(text); }
  bool boolean(bool value) { return string(value ? "true" : "false"); }
  bool string(const std::string& value) {
    if (open_.empty() || open_.back().is_ignored) return true;
    if (!open_.back().is_array) {
      add_member(open_.back().object, key_, value);
    } else if (open_.size() == 1) {
      has_objects_ |= objects_.add({{{"value", value, text_.line()}}, text_.line()}, true);
    } else {
      add_member(open_[open_.size() - 2].object, open_.back().key, value);
    }
    return true;
  }
  bool key(const std::string& name) {
    key_ = name;
    return true;
  }
  bool start_object(std::size_t /*size*/) { return open(false); }
  bool start_array(std::size_t /*size*/) { return open(true); }
  bool end_object() {
    const container closed = std::move(open_.back());
    open_.pop_back();
    const bool may_be_record = is_position_of_records() && !closed.has_objects;
    const bool is_taken =
        !closed.is_ignored && !closed.is_array && objects_.add(closed.object, may_be_record);
    if (!open_.empty()) open_.back().has_objects |= is_taken || closed.has_objects;
    has_objects_ |= is_taken;
    return true;
  }
  bool end_array() { return end_object(); }
  bool parse_error(std::size_t /*position*/, const std::string& token,
                   const std::exception& /*reason*/) {
    if (const auto checked = tables::utf8_line(token); !checked) problem_ = checked.error().text;
    return false;
  }

  /// Why the parser has stopped.
  [[nodiscard]] std::string_view problem() const {
    return is_too_deep() ? "the JSON has more than 64 levels" : std::string_view(problem_);
  }
  [[nodiscard]] bool has_objects() const { return has_objects_; }
  [[nodiscard]] bool is_too_deep() const { return open_.size() > 64; }

 private:
  struct container {
    std::string key;  // empty in an array and at the top
    bool is_array = false;
    bool is_ignored = false;
    bool has_objects = false;  // that were taken, so it only wraps them
    json_object object = {};
  };

  // MISP puts proposals, and the attributes of other events, beside those of an event.
  bool open(bool is_array) {
    const bool is_member = !open_.empty() && !open_.back().is_array;
    const bool is_ignored =
        (!open_.empty() && open_.back().is_ignored) ||
        (is_member &&
         tables::is_among(key_, "ShadowAttribute RelatedAttribute RelatedEvent Galaxy"));
    open_.push_back({.key = is_member ? key_ : "",
                     .is_array = is_array,
                     .is_ignored = is_ignored,
                     .object = {.line = text_.line()}});
    return !is_too_deep();
  }

  // Records stand at the top, or in an array there. Other arrays of objects describe a record, as "sources" does.
  [[nodiscard]] bool is_position_of_records() const {
    if (open_.empty()) return true;
    const container& parent = open_.back();
    if (!parent.is_array || parent.key == "Attribute") return parent.is_array;
    return open_.size() <= 2 &&
           (std::ranges::all_of(parent.key, tables::is_digit) ||
            tables::is_among(tables::lower_case(parent.key),
                             "data results result response items records entries rows values "
                             "indicators iocs"));
  }

  [[nodiscard]] bool may_be_used(std::string_view key) const {
    const column_role role = role_of_heading(key);
    return has_choice_ || key == "pattern" || key == "list" ||
           (role != column_role::other && role != column_role::remark);
  }

  // Of a member that no reader uses, the first 64 KiB are kept.
  void add_member(json_object& object, const std::string& key, std::string_view value) const {
    constexpr std::size_t kept_bytes = list_text::max_line_bytes;
    const bool goes_on = !object.members.empty() && object.members.back().key == key;
    if (!goes_on && object.members.size() == tables::max_columns) return;
    if (!goes_on) object.members.push_back({key, {}, text_.line()});
    json_object::member& member = object.members.back();
    const bool was_short = member.text.size() <= kept_bytes;
    if (member.is_cut) return;
    member.text.append(goes_on ? "\n" : "").append(value);
    member.is_cut = was_short && member.text.size() > kept_bytes && !may_be_used(key);
    if (member.is_cut) member.text.substr(0, kept_bytes).swap(member.text);
  }

  const list_text& text_;
  json_dispatcher& objects_;
  bool has_choice_;
  std::vector<container> open_;  // objects and arrays, the innermost last
  std::string key_;
  bool has_objects_ = false;
  std::string problem_ = "the JSON is invalid or cut";
};

/// Shows a `list_text` as a stream, in single bytes and whole strings, so that its line is that of the parser.
class list_bytes : public std::streambuf {
 public:
  explicit list_bytes(list_text& text) : text_(text) {}

 private:
  int_type underflow() override {
    if (!text_.has_more()) return traits_type::eof();
    token_.assign(1, text_.take_byte());
    if (token_[0] == '"') take_string();
    setg(token_.data(), token_.data(), token_.data() + token_.size());
    return traits_type::to_int_type(token_[0]);
  }

  // The parser holds several copies of a string. An attachment may have any size, and no indicator is that long.
  void take_string() {
    constexpr std::size_t max_string_bytes = std::size_t{4} << 20U;
    for (bool is_escaped = false; text_.has_more();) {
      const char byte = text_.take_byte();
      const bool ends = (byte == '"' && !is_escaped) || byte == '\n' || byte == '\r';
      if (ends && token_.size() > max_string_bytes) token_ = "\"(a text of more than 4 MiB)";
      if (token_.size() <= max_string_bytes) token_ += byte;
      if (ends) return;
      is_escaped = byte == '\\' && !is_escaped;
    }
  }

  std::string token_;
  list_text& text_;
};

}  // namespace

error read_json_list(list_text& text, indicator_list& list, const column_choice& choice) {
  list_bytes bytes(text);
  std::istream input(&bytes);
  json_dispatcher objects(list, choice);
  json_collector collector(text, objects, choice);
  // Some tools write one object a line.
  while ((input >> std::ws).good()) {
    if (!nlohmann::json::sax_parse(input, &collector, nlohmann::json::input_format_t::json, false))
      return {errc::bad_input,
              concat({"line ", std::to_string(text.line()), ": ", collector.problem()})};
  }
  if (collector.has_objects()) return objects.finish();
  return {errc::bad_input,
          "it is JSON without an indicator of STIX 2, an attribute of MISP or a record such as "
          "{\"ip\": \"192.0.2.7\"}; export the list as one of these, CSV or plain text"};
}

}  // namespace troupe::detection
