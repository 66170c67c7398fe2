#include "actors/apps/discovery/ingest/logs/json_layout.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/hex_doubts.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

using member_kind = json_member::kind;

bool is_blank_member(const json_member& member) {
  return member.value.empty() || member.type == member_kind::boolean;
}

// The first values of one key.
struct key_column {
  std::string name;
  std::vector<const json_member*> members = {};

  [[nodiscard]] std::vector<std::string> values() const {
    std::vector<std::string> texts;
    texts.reserve(members.size());
    for (const json_member* member : members) texts.push_back(member->value);
    return texts;
  }

  [[nodiscard]] bool is_mostly(member_kind type) const {
    return std::ranges::count(members, type, &json_member::type) * 2 > std::ssize(members);
  }

  [[nodiscard]] std::size_t distinct() const {
    std::set<std::string_view> texts;
    for (const json_member* member : members) texts.insert(member->value);
    return texts.size();
  }
};

template <class Test>
std::vector<key_column> key_columns_of(std::span<const json_entry> sample, Test takes_entry) {
  constexpr std::size_t max_keys = 256;
  constexpr std::size_t max_values = 256;
  std::vector<key_column> columns;
  std::map<std::string_view, std::size_t> indices;
  for (const json_entry& entry : sample | std::views::filter(takes_entry)) {
    for (const json_member& member : entry) {
      if (is_blank_member(member) || (columns.size() == max_keys && !indices.contains(member.key)))
        continue;
      const std::size_t index = indices.try_emplace(member.key, columns.size()).first->second;
      if (index == columns.size()) columns.push_back({member.key});
      if (columns[index].members.size() < max_values) columns[index].members.push_back(&member);
    }
  }
  return columns;
}

// "frmPayload" and "frm_payload" both become "frm payload".
std::string words_of_key(std::string_view key) {
  static const RE2 word_boundary("([a-z0-9])([A-Z])", RE2::Latin1);
  std::string words(key);
  RE2::GlobalReplace(&words, word_boundary, R"(\1 \2)");
  std::ranges::replace_if(
      words, [](char c) { return c == '_' || c == '-' || c == '.' || c == '@'; }, ' ');
  return tables::lower_case(trimmed(words));
}

bool key_matches(std::string_view key, const RE2& words) {
  return RE2::FullMatch(words_of_key(key), words);
}

std::optional<direction> direction_of_key(std::string_view key) {
  static const RE2 outgoing(R"((?:.* )?(?:tx|sent|req|requests?|writes?|mosi)(?: .*)?)",
                            RE2::Latin1);
  static const RE2 incoming(
      R"((?:.* )?(?:rx|received|recv|resp?|responses?|repl(?:y|ies)|reads?|miso)(?: .*)?)",
      RE2::Latin1);
  if (key_matches(key, outgoing)) return direction::client_to_server;
  if (key_matches(key, incoming)) return direction::server_to_client;
  return std::nullopt;
}

parser_options with_encoding_of_key(std::string_view key, parser_options options) {
  static const RE2 hex(".*hex.*", RE2::Latin1);
  static const RE2 base64(".*b(?:ase)?64.*", RE2::Latin1);
  if (!options.encoding && key_matches(key, hex)) options.encoding = encoding::hex;
  if (!options.encoding && key_matches(key, base64)) options.encoding = encoding::base64;
  return options;
}

std::vector<byte_string> messages_in(const key_column& column, const json_data_key& key) {
  std::vector<byte_string> messages;
  for (const json_member* member : column.members)
    if (byte_string bytes = key.parse(*member); !bytes.empty())
      messages.push_back(std::move(bytes));
  return messages;
}

bool is_stated_key(const std::string& name, const parser_options& options) {
  return composed(name) == composed(options.data_key);
}

std::optional<json_data_key> as_data_key(const key_column& column, const parser_options& options) {
  static const RE2 sure_names(
      R"(.*(?:hex|payload|base64).*|(?:.* |raw)?(?:data|bytes|raw|b64|pdu|apdu|buf|buffer))",
      RE2::Latin1);
  static const RE2 likely_names(
      R"((?:.* )?(?:frame|packet|telegram|message|msg|value|body|code|command)s?)", RE2::Latin1);
  json_data_key key{.name = column.name, .dir = direction_of_key(column.name)};
  if (column.is_mostly(member_kind::text))
    key.notation = best_notation(column.values(), with_encoding_of_key(key.name, options));
  const std::vector<byte_string> messages = messages_in(column, key);
  if (messages.size() * 2 <= column.members.size()) return std::nullopt;
  key.values = messages.size();
  const std::set<byte_string> distinct(messages.begin(), messages.end());
  for (const byte_string& bytes : distinct) key.distinct_bytes += bytes.size();
  const bool is_sure = is_stated_key(key.name, options) || key_matches(key.name, sure_names);
  key.is_named = is_sure || key.dir || key_matches(key.name, likely_names);
  if (!is_sure && key.distinct_bytes < 3 * distinct.size()) return std::nullopt;
  return key;
}

std::string key_in_quotes(const std::string& key) {
  return key.empty() ? "the items of the array" : tables::quoted_cell(key);
}

class json_key_choice {
 public:
  json_key_choice(std::span<const json_entry> sample, const parser_options& options)
      : options_(options),
        columns_(key_columns_of(sample, [](const json_entry&) { return true; })) {
    const bool is_stated = !options.data_key.empty() && options.data_key != "*";
    for (const key_column& column : columns_) {
      if (is_stated ? !is_stated_key(column.name, options) : names_other_than_data(column.name))
        continue;
      if (auto key = as_data_key(column, options)) keys_.push_back(*std::move(key));
    }
    std::ranges::stable_sort(keys_, std::greater(), [](const json_data_key& key) {
      return std::tuple(key.is_named, key.name == "hex" && key.values > 1, key.distinct_bytes);
    });
  }

  [[nodiscard]] std::optional<json_layout> layout() const {
    if (keys_.empty()) return std::nullopt;
    json_layout layout{.data = {keys_[0]}, .takes_any_key = are_names_of_messages()};
    if (layout.takes_any_key) return layout;
    for (const key_column& column : columns_) layout.sample_keys.insert(column.name);
    const auto other_side = std::ranges::find_if(keys_, [&](const json_data_key& key) {
      return keys_[0].dir && key.dir && key.dir != keys_[0].dir;
    });
    if (other_side != keys_.end()) layout.data.push_back(*other_side);
    for (const json_data_key& key : keys_)
      if (std::ranges::count(layout.data, key.name, &json_data_key::name) == 0)
        report_rival(key, layout);
    doubt_digits(layout);
    return layout;
  }

  /// Whether strings with words in them have more bytes than the best key has.
  [[nodiscard]] bool has_bytes_in_text() const {
    std::size_t bytes = 0;
    for (const key_column& column : columns_) {
      if (!column.is_mostly(member_kind::text) || names_other_than_data(column.name) ||
          std::ranges::count(keys_, column.name, &json_data_key::name) > 0)
        continue;
      for (const json_member* member : column.members) bytes += evident_hex_bytes(member->value);
    }
    return options_.data_key.empty() && !keys_[0].is_named && bytes > keys_[0].distinct_bytes;
  }

 private:
  // As in {"on": "55aa01", "off": "55aa00"}.
  [[nodiscard]] bool are_names_of_messages() const {
    if (!options_.data_key.empty()) return options_.data_key == "*";
    const bool are_single =
        std::ranges::all_of(keys_, [](const json_data_key& key) { return key.values == 1; });
    if (are_single) return keys_.size() > (keys_[0].is_named ? 2U : 1U);
    // Such names recur in the groups of a file, but far less often than the keys of a list do.
    return !keys_[0].is_named && keys_.size() >= std::clamp<std::size_t>(keys_[0].values, 4, 8);
  }

  [[nodiscard]] std::vector<byte_string> messages_of(const json_data_key& key) const {
    return messages_in(*std::ranges::find(columns_, key.name, &key_column::name), key);
  }

  void report_rival(const json_data_key& rival, json_layout& layout) const {
    constexpr std::size_t max_rivals = 4;
    const json_data_key& best = keys_[0];
    const std::size_t weight = rival.is_named == best.is_named ? 3 : 1;
    if (layout.doubts.size() < max_rivals && best.name != "hex" &&
        rival.distinct_bytes * weight > best.distinct_bytes &&
        messages_of(rival) != messages_of(best))
      layout.doubts.push_back({0, layout.rival_text(rival.name)});
  }

  void doubt_digits(json_layout& layout) const {
    const json_data_key& best = keys_[0];
    const key_column& column = *std::ranges::find(columns_, best.name, &key_column::name);
    if (with_encoding_of_key(best.name, options_).encoding ||
        !column.is_mostly(member_kind::text) || best.notation.type != csv_notation::kind::numbers)
      return;
    log_output output;
    doubt_notation(messages_of(best), best.notation.form, output);
    layout.doubts.insert(layout.doubts.end(), output.doubts.begin(), output.doubts.end());
  }

  const parser_options& options_;
  std::vector<key_column> columns_;
  std::vector<json_data_key> keys_;  // the best first
};

template <class Test>
json_side_key first_side_key(std::span<const key_column> columns, Test test) {
  const auto found = std::ranges::find_if(columns, [&](const key_column& column) {
    return !column.is_mostly(member_kind::bytes) && test(column);
  });
  return found == columns.end() ? json_side_key() : json_side_key{found->name, found->values()};
}

json_side_key time_key_of(std::span<const key_column> columns) {
  static const RE2 names(
      R"(t|ts|(?:t|ts) \w+|(?:.* )?(?:time|timestamp|datetime)(?: .*)?|.* (?:at|ts)|(?:monotonic|elapsed|uptime).*|date|created|seconds|millis|epoch)",
      RE2::Latin1);
  static const RE2 unix_time(R"(1[3-9]\d{8}(?:\d{3}|\.\d+)?)", RE2::Latin1);
  json_side_key named = first_side_key(columns, [](const key_column& column) {
    const std::vector<std::string> values = column.values();
    return key_matches(column.name, names) &&
           tables::time_reader(values, column.name, {}).read(values.back());
  });
  if (!named.name.empty()) return named;
  return first_side_key(columns, [](const key_column& column) {
    const std::vector<std::string> values = column.values();
    return column.distinct() > 1 && std::ranges::is_sorted(values) &&
           RE2::FullMatch(values.front(), unix_time);
  });
}

// Returns how many values of the column are a mark, for each direction.
std::array<std::size_t, 2> marks_in(const key_column& column) {
  const std::vector<std::string> values = column.values();
  return count_directions(direction_reader(values), values);
}

// Counts up to three.
std::size_t senders_in(const key_column& column) {
  std::vector<std::string_view> senders;
  for (const json_member* member : column.members) {
    const auto is_known = [&](std::string_view name) {
      return is_same_sender(name, member->value);
    };
    if (senders.size() < 3 && std::ranges::none_of(senders, is_known))
      senders.emplace_back(member->value);
  }
  return senders.size();
}

json_side_key sender_key_of(std::span<const key_column> columns) {
  json_side_key named = first_side_key(columns, [](const key_column& column) {
    return names_sender(column.name) &&
           (senders_in(column) == 2 || std::ranges::max(marks_in(column)) > 0);
  });
  if (!named.name.empty()) return named;
  return first_side_key(columns, [](const key_column& column) {
    if (column.distinct() > 8 || !column.is_mostly(member_kind::text)) return false;
    const auto [requests, responses] = marks_in(column);
    return requests > 0 && responses > 0 && requests + responses == column.members.size();
  });
}

std::vector<awaited_key> awaited_keys_of(std::span<const key_column> columns,
                                         std::size_t messages) {
  std::vector<awaited_key> keys;
  for (const key_column& column : columns) {
    const awaited_key key{.name = column.name,
                          .value = column.members[0]->value,
                          .is_named = names_sender(column.name),
                          .is_in_all_entries = column.members.size() >= messages};
    if (!column.is_mostly(member_kind::bytes) && senders_in(column) == 1 &&
        (key.is_named || (key.is_in_all_entries && direction_of_mark(key.value, false))))
      keys.push_back(key);
  }
  return keys;
}

// An "id" may also number the entries or the devices.
void find_can_key(std::span<const key_column> columns, std::span<const byte_string> messages,
                  json_layout& layout) {
  static const RE2 can_names("(?:can|cob|arbitration|arb) ?id", RE2::Latin1);
  static const RE2 names("(?:frame |msg |message )?id(?:entifier)?", RE2::Latin1);
  static const RE2 identifier("(?:0x)?[[:xdigit:]]{1,9}", RE2::Latin1);
  if (!std::ranges::all_of(messages, is_can_size, &byte_string::size)) return;
  const bool has_dlc = equal_ignoring_case(layout.length.name, "dlc");
  layout.can_id = first_side_key(columns, [&](const key_column& column) {
    const std::string& first = column.members[0]->value;
    const bool repeats = column.distinct() > 1 && first.size() >= 3 &&
                         column.distinct() * 5 <= column.members.size() * 4;
    return RE2::FullMatch(first, identifier) &&
           (key_matches(column.name, can_names) ||
            (key_matches(column.name, names) && (has_dlc || repeats)));
  });
  const auto found = std::ranges::find(columns, layout.can_id.name, &key_column::name);
  if (found != columns.end() && found->is_mostly(member_kind::number)) layout.id_base = 10;
}

std::vector<byte_string> messages_by(const json_layout& layout,
                                     std::span<const key_column> columns) {
  const auto found = std::ranges::find(columns, layout.data[0].name, &key_column::name);
  return found == columns.end() ? std::vector<byte_string>() : messages_in(*found, layout.data[0]);
}

void find_side_keys(std::span<const json_entry> sample, json_layout& layout) {
  static const RE2 flow_names("flow|conn(?:ection)?|session|stream|topic", RE2::Latin1);
  static const RE2 length_names("(?:data |payload )?(?:len|length|size)|dlc", RE2::Latin1);
  std::vector<key_column> columns = key_columns_of(sample, [&](const json_entry& entry) {
    return std::ranges::any_of(
        entry, [&](const json_member& member) { return layout.data_key_of(member) != nullptr; });
  });
  const std::vector<byte_string> messages = messages_by(layout, columns);
  std::erase_if(columns, [&](const key_column& column) {
    return std::ranges::count(layout.data, column.name, &json_data_key::name) > 0;
  });
  layout.time = time_key_of(columns);
  layout.flow = first_side_key(
      columns, [](const key_column& column) { return key_matches(column.name, flow_names); });
  if (layout.data.size() > 1 || layout.takes_any_key) return;
  layout.sender = sender_key_of(columns);
  // A length that is never right counts something else.
  layout.length = first_side_key(columns, [&](const key_column& column) {
    const std::vector<std::string> values = column.values();
    return key_matches(column.name, length_names) &&
           std::ranges::any_of(messages, [&](const byte_string& bytes) {
             return std::ranges::count(values, std::to_string(bytes.size())) > 0;
           });
  });
  find_can_key(columns, messages, layout);
  layout.awaits_sender =
      layout.sender.name.empty() && layout.can_id.name.empty() && !layout.data[0].dir;
  if (layout.awaits_sender) layout.awaited_keys = awaited_keys_of(columns, messages.size());
}

// A dump of decoded values has lists of small numbers too, such as the temperatures of cells.
void doubt_number_lists(std::span<const json_entry> sample, json_layout& layout) {
  std::size_t numbers = 0;
  std::size_t listed_bytes = 0;
  for (const json_entry& entry : sample) {
    for (const json_member& member : entry) {
      if (member.type == member_kind::number) ++numbers;
      if (member.type == member_kind::bytes && layout.data_key_of(member) != nullptr)
        listed_bytes += member.value.size();
    }
  }
  if (listed_bytes == 0 || numbers <= listed_bytes) return;
  layout.doubts.push_back(
      {0, concat({key_in_quotes(layout.data[0].name),
                  " may be a list of values instead of bytes, since most numbers of this JSON "
                  "stand alone; name the key with --data-key"})});
}

constexpr const char* other_than_data_words =
    R"((?:id|uid|uuid|guid|\w*eui|mac|addr|address|ip|hash|sha\d*|md5|mic|crc|checksum|token|key|)"
    R"(version|serial|sn|time|timestamp|ts|date|at|len|length|size|colou?r)s?)";

}  // namespace

byte_string json_data_key::parse(const json_member& member) const {
  if (member.type == member_kind::bytes) return {member.value.begin(), member.value.end()};
  if (member.type == member_kind::number || notation.type == csv_notation::kind::characters ||
      member.value.ends_with("..") || member.value.ends_with("…"))
    return {};
  // The usual case needs no search in the text.
  if (notation.type == csv_notation::kind::numbers && notation.form == logs::notation::compact)
    if (byte_string bytes = hex_bytes(member.value); !bytes.empty()) return bytes;
  return notation.parse(member.value);
}

const json_data_key* json_layout::data_key_of(const json_member& member) const {
  static const RE2 label(other_than_data_words, RE2::Latin1);
  if (is_blank_member(member)) return nullptr;
  if (!takes_any_key) {
    const auto found = std::ranges::find(data, member.key, &json_data_key::name);
    return found == data.end() ? nullptr : &*found;
  }
  if (member.type == member_kind::number || key_matches(member.key, label)) return nullptr;
  // Many words are valid base64, and damaged bytes must not pass for a word.
  static const RE2 long_word(R"([\w+/]{32,}=*)", RE2::Latin1);
  const bool is_base64 =
      member.type == member_kind::text && data[0].notation.type == csv_notation::kind::base64;
  const bool has_bytes =
      is_base64 ? look_like_base64({&member.value, 1}) || RE2::FullMatch(member.value, long_word)
                : !data[0].parse(member).empty();
  return has_bytes || evident_hex_bytes(member.value) >= 4 ? data.data() : nullptr;
}

bool json_layout::is_side_key(std::string_view key) const {
  return !key.empty() &&
         std::ranges::any_of(std::array{&time, &sender, &flow, &can_id, &length},
                             [&](const json_side_key* side) { return side->name == key; });
}

bool json_layout::adopt_other_side(const json_member& member) {
  constexpr std::size_t min_bytes = 3;
  if (!awaits_other_side || is_blank_member(member) || sample_keys.contains(member.key))
    return false;
  json_data_key key{
      .name = member.key, .notation = data[0].notation, .dir = direction_of_key(member.key)};
  if (!key.dir || key.dir == data[0].dir || names_other_than_data(key.name) ||
      key.parse(member).size() < min_bytes)
    return false;
  data.push_back(std::move(key));
  length = {};  // It counts the bytes of one side only.
  awaits_other_side = false;
  return true;
}

std::string json_layout::rival_text(const std::string& key) const {
  return concat({key_in_quotes(key), " looks like bytes too, but ", key_in_quotes(data[0].name),
                 " was read; choose with --data-key"});
}

bool names_other_than_data(std::string_view key) {
  static const RE2 names(concat({"(?:.* )?", other_than_data_words}), RE2::Latin1);
  return key_matches(key, names);
}

bool names_sender(std::string_view key) {
  static const RE2 names("dir|direction|sender|from|src|source|side", RE2::Latin1);
  return key_matches(key, names);
}

std::optional<json_layout> find_json_layout(std::span<const json_entry> sample,
                                            const parser_options& options) {
  const json_key_choice choice(sample, options);
  std::optional<json_layout> layout = choice.layout();
  if (!layout || (!layout->takes_any_key && choice.has_bytes_in_text())) return std::nullopt;
  find_side_keys(sample, *layout);
  layout->awaits_other_side = options.data_key.empty() && !layout->takes_any_key &&
                              layout->data.size() == 1 && layout->data[0].dir &&
                              layout->sender.name.empty() && layout->can_id.name.empty();
  if (options.data_key.empty() && !layout->data[0].is_named) doubt_number_lists(sample, *layout);
  return layout;
}

}  // namespace troupe::logs
