#include "actors/apps/discovery/ingest/logs/json_log.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <functional>
#include <map>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/json_layout.hpp"
#include "actors/apps/discovery/ingest/logs/json_line.hpp"
#include "actors/apps/discovery/ingest/logs/line_cells.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::logs {
namespace {

constexpr std::string_view lost_keys = "keys with bytes in entries without a message";

// Returns 0 unless the value can hardly be anything but bytes.
std::size_t evident_bytes_of(const json_member& member) {
  constexpr std::size_t min_bytes = 8;
  if (member.type == json_member::kind::number || member.value.size() < min_bytes) return 0;
  const std::size_t bytes = member.type == json_member::kind::bytes
                                ? member.value.size()
                                : evident_hex_bytes(member.value);
  return bytes < min_bytes ? 0 : bytes;
}

// The values of one key in an entry. A message takes the one in its own object, or else the entry's first.
class side_values {
 public:
  side_values(const json_entry& entry, std::string_view key) {
    for (const json_member& member : entry) {
      if (key.empty() || member.key != key) continue;
      by_object_.try_emplace(member.object, member.value);
      if (first_.empty()) first_ = member.value;
    }
  }

  [[nodiscard]] std::string_view beside(const json_member& data) const {
    const auto own = by_object_.find(data.object);
    return own == by_object_.end() ? first_ : own->second;
  }

 private:
  std::map<std::uint64_t, std::string_view> by_object_;
  std::string_view first_;
};

class json_messages {
 public:
  /// `form` and `output` must outlive it.
  json_messages(json_layout layout, std::string_view form, const parser_options& options,
                log_output& output)
      : layout_(std::move(layout)),
        directions_(layout_.sender.values),
        late_(layout_.awaited_keys),
        times_(layout_.time.values, layout_.time.name, {.options = options.times}),
        output_(output),
        form_(form),
        has_stated_key_(!options.data_key.empty()) {
    describe_keys();
    // Loggers write what each read returned, but the keys of `troupe messages` stand for whole messages.
    output.has_whole_messages =
        layout_.takes_any_key ||
        (layout_.data[0].name == "hex" && (layout_.time.name.empty() || layout_.time.name == "t"));
    output.evidence = data_evidence::signature;
    output.doubts = layout_.doubts;
    if (!options.times.unit) note_time_unit();
  }

  /// Returns whether the entry had a message, or should have had one.
  bool add(const json_entry& entry) {
    for (const json_member& member : entry)
      if (layout_.adopt_other_side(member)) describe_keys();
    if (layout_.awaits_sender) look_for_sender(entry);
    const side_keys beside{.time{entry, layout_.time.name},
                           .sender{entry, sender_key()},
                           .flow{entry, layout_.flow.name},
                           .can_id{entry, layout_.can_id.name},
                           .length{entry, layout_.length.name}};
    std::vector<const json_member*> others;
    for (const json_member& member : entry) {
      if (const json_data_key* key = layout_.data_key_of(member)) {
        add_message(member, *key, beside);
      } else {
        others.push_back(&member);
      }
    }
    const bool has_data = others.size() < entry.size();
    if (has_data) ++entries_;
    for (const json_member* member : others) add_left(*member, has_data);
    return has_data;
  }

  /// Reports the keys that were not read. The layout comes from the beginning of the file, which may lack them.
  void finish() {
    if (const std::string text = left_.describe(left_keys, entries_); !text.empty())
      output_.note(text);
    for (const ingest::left_part& key : left_.parts())
      if (!has_stated_key_ && is_rival(key)) output_.warn(0, layout_.rival_text(key.name));
  }

 private:
  struct side_keys {
    side_values time;
    side_values sender;
    side_values flow;
    side_values can_id;
    side_values length;
  };

  [[nodiscard]] const std::string& sender_key() const {
    return layout_.awaits_sender ? late_.key() : layout_.sender.name;
  }

  void look_for_sender(const json_entry& entry) {
    const auto is_data = [&](const json_member& member) {
      return layout_.data_key_of(member) != nullptr;
    };
    if (std::ranges::none_of(entry, is_data)) return;
    const bool had_key = !late_.key().empty();
    for (const json_member& member : entry)
      late_.observe(member, !had_key && !layout_.sample_keys.contains(member.key) &&
                                names_sender(member.key));
    if (!had_key && late_.is_swapped())
      output_.note(concat({"the first sender counts as the client, whatever ",
                           tables::quoted_cell(late_.key()),
                           " calls it, since the other one begins only in line ",
                           std::to_string(entry.front().line)}));
  }

  void describe_keys() {
    const std::string keys = join(layout_.data, " and ", [](const json_data_key& key) {
      return key.name.empty() ? "an array" : tables::quoted_cell(key.name);
    });
    output_.form = concat({form_, " with bytes in ", layout_.takes_any_key ? "any key" : keys});
    if (layout_.data.size() > 1 ||
        (layout_.awaits_other_side && layout_.data[0].dir == direction::server_to_client))
      output_.directions_from = "the keys";
  }

  void add_left(const json_member& member, bool has_data) {
    const auto is_key = [&](const json_data_key& key) { return key.name == member.key; };
    if (member.value.empty() || layout_.is_side_key(member.key) || late_.explains(member) ||
        std::ranges::any_of(layout_.data, is_key))
      return;
    const std::size_t bytes = evident_bytes_of(member);
    left_.add(left_keys, member.key, member.value, member.line).bytes += bytes;
    if (bytes > 0 && !has_data) left_.add(lost_keys, member.key, {}, member.line);
  }

  // The layout has weighed the keys of the sample, and passes over those that repeat the data.
  [[nodiscard]] bool is_rival(const ingest::left_part& key) const {
    constexpr std::size_t min_lost_values = 3;
    if (names_other_than_data(key.name)) return false;
    if (key.kind == lost_keys) return key.count >= min_lost_values;
    const std::size_t weight = layout_.sample_keys.contains(key.name) ? 1 : 3;
    return layout_.data[0].name != "hex" && key.has_more_values && key.bytes * weight > bytes_;
  }

  void note_time_unit() {
    const json_side_key& key = layout_.time;
    if (const std::optional<tables::doubt>& doubt = times_.doubt())
      return output_.note(doubt->text);
    if (key.values.empty() || key.name == "t") return;
    const double count = line_cell{.text = key.values.back()}.decimal().value_or(0);
    const double seconds = tables::time_reader(times_).read(key.values.back()).value_or(0);
    constexpr double unix_seconds_of_2001 = 1e9;
    if (count > 0 && seconds < std::min(2 * count, unix_seconds_of_2001))
      output_.note_time_unit(seconds / count);
  }

  void add_message(const json_member& member, const json_data_key& key, const side_keys& beside) {
    log_record record{
        .bytes = key.parse(member),
        .line = member.line,
        .dir = layout_.data.size() > 1 || layout_.awaits_other_side ? key.dir : std::nullopt,
        .flow = std::string(beside.flow.beside(member).substr(0, 256))};
    if (record.bytes.empty())
      return reject(member, "its bytes are shortened, or not written like the others");
    bytes_ += record.bytes.size();
    const std::size_t length =
        line_cell{.text = beside.length.beside(member)}.whole_number(10).value_or(0);
    if (length > record.bytes.size() && !is_can_length(length, record.bytes.size()))
      return reject(member, "its length counts more bytes than it has");
    const std::string_view time = beside.time.beside(member);
    if (!time.empty()) record.seconds = times_.read(time);
    if (record.seconds) output_.note_zone(time, *record.seconds);
    const std::string_view id = beside.can_id.beside(member);
    if (layout_.can_id.name.empty()) read_direction(beside.sender.beside(member), record);
    if (output_.example.empty()) output_.explain(member.key, record, {{"time", time}, {"id", id}});
    if (!layout_.can_id.name.empty()) {
      const auto number = line_cell{.text = id}.whole_number(layout_.id_base);
      if (!number) return reject(member, "its CAN identifier cannot be read");
      wrap_as_can_frame(record, *number & 0x1fff'ffffU, false);
    }
    output_.records.push_back(std::move(record));
  }

  // Values without known marks name the senders, of which the first is the client.
  void read_direction(std::string_view sender, log_record& record) {
    if (sender.empty()) return;
    if (layout_.awaits_sender) {
      record.dir = late_.direction_of(sender);
      if (!record.dir)
        output_.note(concat({"some values of ", tables::quoted_cell(late_.key()),
                             " name neither of the two senders; their messages have no direction, "
                             "and count as the client's"}));
    } else {
      directions_.read(sender, record);
    }
    if (!record.dir && !layout_.awaits_sender) {
      if (client_.empty()) client_ = sender;
      record.dir = is_same_sender(sender, client_) ? direction::client_to_server
                                                   : direction::server_to_client;
    }
    if (output_.directions_from.empty())
      output_.directions_from = concat({"the key ", tables::quoted_cell(sender_key())});
  }

  // An array with a number that is no byte has a member for each item, but counts once.
  void reject(const json_member& member, const char* reason) {
    const std::pair array(member.line, member.object);
    if (member.type == json_member::kind::number && std::exchange(rejected_array_, array) == array)
      return;
    output_.bad_lines.push_back({member.line, reason});
  }

  json_layout layout_;
  direction_reader directions_;
  late_sender late_;
  tables::time_reader times_;
  log_output& output_;
  std::string_view form_;
  bool has_stated_key_;
  ingest::leftovers left_;
  std::uint64_t entries_ = 0;  // with data
  std::uint64_t bytes_ = 0;
  std::string client_;
  std::pair<std::uint64_t, std::uint64_t> rejected_array_;
};

std::optional<std::vector<json_entry>> entries_of_line(std::string_view line,
                                                       std::uint64_t number) {
  json_entries scanner(number);
  scanner.add(line);
  if (scanner.error() || scanner.is_within_value() || scanner.top_values() == 0)
    return std::nullopt;
  std::vector<json_entry> entries = scanner.take_entries();
  // Beside the line's own "hex", arrays have labels, such as the bytes of each field.
  const auto is_own_hex = [](const json_member& member) {
    return member.object == 1 && member.key == "hex";
  };
  if (!entries.empty() && std::ranges::any_of(entries.back(), is_own_hex))
    entries.erase(entries.begin(), entries.end() - 1);
  return entries;
}

std::string reason_against_line(std::string_view line) {
  json_entries scanner;
  scanner.add(line);
  const std::optional<bad_line>& error = scanner.error();
  return error && scanner.is_over_limit() ? concat({"JSON that is not read, since ", error->reason})
                                          : "not JSON";
}

class json_lines_parser final : public log_parser {
 public:
  json_lines_parser(json_layout layout, const parser_options& options)
      : messages_(std::move(layout), "JSON lines", options, output_) {}

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) return;
    const auto entries = entries_of_line(line, number);
    if (!entries && trimmed(line).starts_with('{'))
      return output_.bad_lines.push_back({number, reason_against_line(line)});
    if (!entries) return output_.skip(line, number);
    bool has_data = false;
    for (const json_entry& entry : *entries) has_data = messages_.add(entry) || has_data;
    if (!has_data) ++output_.other_lines;
  }

  void finish() override { messages_.finish(); }

 private:
  json_messages messages_;
};

class scanning_parser final : public json_document_parser {
 public:
  scanning_parser(json_layout layout, const parser_options& options)
      : messages_(std::move(layout), "JSON", options, output_) {}

  void add(std::string_view text, std::uint64_t /*number*/) override {
    scanner_.add(text);
    if (!text.empty()) ends_line_ = text.back() == '\n' || text.back() == '\r';
    read_entries();
  }

  void finish() override {
    is_finished_ = true;
    scanner_.finish();
    read_entries();
    messages_.finish();
  }

  [[nodiscard]] std::uint64_t lines() const override {
    return scanner_.line() - (ends_line_ && !scanner_.error() ? 1 : 0);
  }

  [[nodiscard]] std::string problem() const override {
    if (const std::optional<bad_line>& error = scanner_.error())
      return concat({"line ", std::to_string(error->line), ": the JSON cannot be read, since ",
                     error->reason, "; nothing behind that was used"});
    return is_finished_ && scanner_.is_within_value()
               ? "the JSON breaks off; was it still being written?"
               : "";
  }

 private:
  void read_entries() {
    for (const json_entry& entry : scanner_.take_entries()) messages_.add(entry);
  }

  json_entries scanner_;
  json_messages messages_;
  bool ends_line_ = false;
  bool is_finished_ = false;
};

// The JSON of tshark and of rtl_433 has readers of its own.
bool is_json_of_known_program(std::string_view text) {
  static const RE2 signature(R"("layers":|"\{\d+\}[[:xdigit:]]+")", RE2::Latin1);
  return RE2::PartialMatch(re2_text(text), signature);
}

std::size_t count_json_members(std::span<const json_entry> entries,
                               const std::function<bool(const json_member&)>& test) {
  std::size_t count = 0;
  for (const json_entry& entry : entries)
    count += static_cast<std::size_t>(std::ranges::count_if(entry, test));
  return count;
}

bool has_key_or_text(const json_member& member) {
  if (member.type == json_member::kind::boolean) return false;
  return member.type == json_member::kind::text || (!member.key.empty() && member.key[0] != '[');
}

bool may_be_document(const json_entries& scanner, std::string_view sample,
                     const parser_options& options) {
  return (scanner.spans_lines() || scanner.top_values() == 1) && options.columns.empty() &&
         options.encoding != encoding::pulses &&
         (!options.data_key.empty() || !is_json_of_known_program(sample));
}

json_document_choice without_parser(const json_entries& scanner, bool has_layout) {
  const std::optional<bad_line>& error = scanner.error();
  json_document_choice choice{.needs_more_text = !error && scanner.is_within_value()};
  if (!scanner.spans_lines()) return choice;
  if (!error) {
    choice.doubt =
        "no key of this JSON has nothing but bytes, so it was read as lines of text; name the key "
        "with --data-key";
  } else if (has_layout) {
    choice.damage = concat({"line ", std::to_string(error->line), ": this is no JSON, since ",
                            error->reason, "; mend that line"});
  }
  return choice;
}

}  // namespace

parser_ptr make_json_lines(sample_lines sample, const parser_options& options) {
  std::vector<json_entry> entries;
  std::size_t json_lines = 0;
  std::size_t other_lines = 0;
  for (const std::string& line : first_lines(sample)) {
    if (is_blank_or_comment(line)) continue;
    auto found = trimmed(line).starts_with('{') ? entries_of_line(line, 1) : std::nullopt;
    if (!found) {
      ++other_lines;
      continue;
    }
    ++json_lines;
    if (options.data_key.empty() && is_json_of_known_program(line)) return nullptr;
    std::ranges::move(*found, std::back_inserter(entries));
  }
  if (json_lines <= other_lines) return nullptr;
  std::optional<json_layout> layout = find_json_layout(entries, options);
  if (!layout || (!layout->data[0].is_named && options.data_key.empty())) return nullptr;
  return std::make_unique<json_lines_parser>(*std::move(layout), options);
}

json_document_choice choose_json_document(std::string_view sample, const parser_options& options) {
  json_entries scanner;
  scanner.add(sample);
  scanner.finish();
  if (!may_be_document(scanner, sample, options)) return {};
  if (const std::optional<bad_line>& error = scanner.error(); error && scanner.is_over_limit()) {
    const std::string excess = concat(
        {"line ", std::to_string(error->line), ": the JSON cannot be read, since ", error->reason});
    return {.doubt = concat({excess, "; so the file was read as lines of text"}), .excess = excess};
  }
  const std::vector<json_entry> entries = scanner.take_entries();
  // Bare arrays of numbers are also those of C and Python, whose reader knows more of their forms.
  const bool has_keys = count_json_members(entries, has_key_or_text) > 0;
  if (!has_keys && (scanner.top_values() > 1 || entries.size() < 2)) return {};
  std::optional<json_layout> layout = find_json_layout(entries, options);
  if (!layout || scanner.error())
    return has_keys ? without_parser(scanner, layout.has_value()) : json_document_choice();
  const auto is_data = [&](const json_member& member) {
    return layout->data_key_of(member) != nullptr;
  };
  // It may be the first of JSON lines.
  if (!scanner.spans_lines() && (count_json_members(entries, is_data) < 2 ||
                                 std::holds_alternative<line_message>(parse_json_line(sample))))
    return {.needs_more_text = scanner.is_within_value()};
  return {.parser = std::make_unique<scanning_parser>(*std::move(layout), options)};
}

}  // namespace troupe::logs
