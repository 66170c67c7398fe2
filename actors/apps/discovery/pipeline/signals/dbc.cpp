#include "actors/apps/discovery/pipeline/signals/dbc.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <set>
#include <sstream>

#include <troupe/tables/saved_text.hpp>

namespace troupe::signals {
namespace {

constexpr std::uint32_t extended_mark = 0x8000'0000U;
constexpr std::string_view group_prefix = "CAN/0x";

std::string id_digits(std::uint32_t id) {
  return hex_number(id & ~extended_mark, id > 0x7ff ? 8 : 3);
}

std::string signal_line(const bit_signal& entry) {
  const std::string page = page_text(entry);
  return concat({" SG_ ", entry.name, page.empty() ? "" : " ", page, " : ", bits_text(entry), " (",
                 exact_number(entry.factor), ",", exact_number(entry.bias), ") [0|0] \"",
                 entry.unit, "\" Vector__XXX\n"});
}

/// A reader rejects a message whose page it does not know, so the pages without signals are named too.
std::string page_names(const dbc_message& message) {
  const bit_signal* selector = message.layout.multiplexer();
  if (selector == nullptr || message.layout.pages.empty()) return "";
  const std::string names = join(message.layout.pages, " ", [](std::uint32_t page) {
    return concat({std::to_string(page), " \"page ", std::to_string(page), "\""});
  });
  return concat({"VAL_ ", std::to_string(message.id), " ", selector->name, " ", names, " ;\n"});
}

std::vector<std::string> words_in(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace_if(spaced, [](char c) { return c == ':' || c == ',' || c == ';'; }, ' ');
  std::istringstream stream(spaced);
  return {std::istream_iterator<std::string>(stream), {}};
}

bool is_identifier(std::string_view name) {
  return std::ranges::all_of(name, [](char c) {
    return c == '_' || tables::is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

/// Returns the text between two marks, or "" if one is missing.
std::string_view between(std::string_view text, char opening, char closing) {
  const std::size_t begin = text.find(opening);
  const std::size_t end = begin == std::string_view::npos ? begin : text.find(closing, begin + 1);
  return end == std::string_view::npos ? "" : text.substr(begin + 1, end - begin - 1);
}

std::optional<double> finite_number(std::string_view word) {
  const auto number = parse_number<double>(word.substr(word.starts_with('+') ? 1 : 0));
  return number && std::isfinite(*number) ? number : std::nullopt;
}

// Which messages are those of J1939, by the attributes VFrameFormat and ProtocolType.
class frame_formats {
 public:
  void add(std::vector<std::string> words) {
    for (std::string& word : words) std::erase(word, '"');
    const bool is_value = words[0] == "BA_" || words[0] == "BA_DEF_DEF_";
    if (words[0] == "BA_DEF_" && words.size() > 4 && words[2] == "VFrameFormat") {
      names_.assign(words.begin() + 4, words.end());  // BA_DEF_ BO_ "VFrameFormat" ENUM "a","b";
    } else if (is_value && words.size() == 3 && words[1] == "ProtocolType") {
      if (words[0] == "BA_" || protocol_.empty()) protocol_ = words[2];
    } else if (is_value && words.size() == 3 && words[1] == "VFrameFormat") {
      default_ = words[2];
    } else if (is_value && words.size() == 5 && words[1] == "VFrameFormat") {
      by_id_[words[3]] = words[4];  // BA_ "VFrameFormat" BO_ 2364540158 3;
    }
  }

  [[nodiscard]] bool is_j1939(std::uint32_t id) const {
    if (id <= 0x7ff) return false;
    if (const auto own = by_id_.find(std::to_string(id)); own != by_id_.end())
      return name_of(own->second) == "J1939PG";
    return name_of(default_) == "J1939PG" || tables::is_among(protocol_, "J1939 NMEA2000 ISO11783");
  }

 private:
  [[nodiscard]] std::string name_of(const std::string& value) const {
    const auto index = parse_number<std::size_t>(value);
    return index && *index < names_.size() ? names_[*index] : value;
  }

  std::vector<std::string> names_;
  std::map<std::string, std::string> by_id_;
  std::string default_;
  std::string protocol_;
};

class dbc_reader {
 public:
  /// Returns what the line should look like if it is wrong, and else "".
  std::string_view add(std::string_view line) {
    const bool continues_text = is_in_text_;
    for (std::size_t i = 0; i < line.size(); ++i) {
      if (line[i] == '"') is_in_text_ = !is_in_text_;
      if (line.substr(i).starts_with("\\\"")) ++i;
    }
    const std::vector<std::string> words = words_in(line);
    // The list at the top of a file has each keyword alone on a line.
    if (continues_text || words.size() < 2) return "";
    if (words[0].starts_with("//")) is_in_text_ = false;
    if (words[0] == "BO_" && !add_message(words)) return "BO_ 708 Battery: 8 Sender";
    if (words[0] == "SG_" && !add_signal(line))
      return R"(SG_ Voltage : 3|10@0+ (0.5,0) [0|0] "V" Receiver, below a line with BO_)";
    if (words[0] == "SIG_VALTYPE_" || words[0] == "SG_MUL_VAL_") amend_signal(words);
    if (words[0].starts_with("BA_")) formats_.add(words);
    return "";
  }

  [[nodiscard]] bool is_in_text() const { return is_in_text_; }

  stated_signals take() {
    for (const std::uint32_t id : ids_)
      if (formats_.is_j1939(id)) messages_[key_of(std::to_string(id))].j1939_id = id;
    return std::move(messages_);
  }

 private:
  static std::string key_of(std::string_view id_text) {
    const auto id = parse_number<std::uint32_t>(id_text);
    return id ? tables::lower_case(concat({group_prefix, id_digits(*id)})) : "";
  }

  bool add_message(const std::vector<std::string>& words) {
    const std::string key = key_of(words[1]);
    if (words.size() < 4 || key.empty() || !is_identifier(words[2])) return false;
    current_ = &messages_[key];
    current_->name = words[2];
    // Vector's tools keep the signals of no message under an identifier of more than 29 bits.
    if (const auto id = parse_number<std::uint32_t>(words[1]); id && (*id & 0x6000'0000U) == 0)
      ids_.push_back(*id);
    return true;
  }

  bool add_signal(std::string_view line) {
    const std::vector<std::string> head = words_in(line.substr(0, line.find(':')));
    const std::vector<std::string> scale = words_in(between(line, '(', ')'));
    const std::string position = join(words_in(between(line, ':', '(')), "");
    if (current_ == nullptr || head.size() < 2 || head.size() > 3 || !is_identifier(head[1]) ||
        scale.size() != 2 || position.find('@') == std::string::npos)
      return false;
    const auto factor = finite_number(scale[0]);
    const auto bias = finite_number(scale[1]);
    if (!factor || !bias) return false;
    const std::string page = head.size() == 3 ? head[2] : "";
    auto entry = parse_position(position, page);
    if (!entry) {
      current_->left_out.push_back(concat(
          {head[1],
           ": only signals of 1 to 64 bits within 64 bytes are read, with one multiplexer"}));
      return true;
    }
    entry->name = head[1];
    entry->factor = *factor;
    entry->bias = *bias;
    entry->unit = between(line, '"', '"');
    std::erase_if(entry->unit, [](unsigned char c) { return c == '\\' || is_control(c); });
    if (const error conflict = current_->add(*std::move(entry)))
      current_->left_out.push_back(concat({head[1], ": ", conflict.text}));
    return true;
  }

  /// `SIG_VALTYPE_ ID NAME : 1;` makes a float, and 2 a double. `SG_MUL_VAL_ ID NAME MULTIPLEXER 1-3, 7-7;` lists pages.
  void amend_signal(const std::vector<std::string>& words) {
    const auto message = messages_.find(key_of(words[1]));
    if (message == messages_.end() || words.size() < 4) return;
    std::vector<bit_signal>& known = message->second.signals;
    const auto entry = std::ranges::find(known, words[2], &bit_signal::name);
    if (entry == known.end()) return;
    std::string_view reason;
    if (words[0] == "SIG_VALTYPE_") {
      entry->is_float = words[3] != "0";
      if (entry->is_float && entry->bits.length != (words[3] == "1" ? 32U : 64U))
        reason = ": its length is not that of its type of float";
    } else if (!is_plain_page(words, *entry, known)) {
      reason = ": it has several pages, or a nested multiplexer";
    }
    if (reason.empty()) return;
    message->second.left_out.push_back(concat({entry->name, reason}));
    known.erase(entry);
  }

  static bool is_plain_page(const std::vector<std::string>& words, const bit_signal& entry,
                            const std::vector<bit_signal>& known) {
    const auto selector = std::ranges::find(known, signal_kind::multiplexer, &bit_signal::kind);
    const std::string page = std::to_string(entry.page.value_or(0));
    return words.size() == 5 && selector != known.end() && selector->name == words[3] &&
           words[4] == concat({page, "-", page});
  }

  stated_signals messages_;
  std::vector<std::uint32_t> ids_;
  frame_formats formats_;
  stated_message* current_ = nullptr;
  bool is_in_text_ = false;  // A comment in quotes may have several lines.
};

}  // namespace

std::optional<std::uint32_t> dbc_id_of(const traffic_group& group) {
  if (group.l4 != transport::can || !group.name.starts_with(group_prefix)) return std::nullopt;
  const std::string_view digits = std::string_view(group.name).substr(group_prefix.size());
  const auto id = parse_number<std::uint32_t>(digits, 16);
  return id && digits.size() > 3 ? *id | extended_mark : id;
}

std::string write_dbc(std::span<const dbc_message> messages) {
  std::string text = "VERSION \"\"\n\nNS_ :\n\nBS_:\n\nBU_:\n";
  std::string values;
  std::string types;
  std::set<std::string> names;
  for (const dbc_message& message : messages) {
    const std::string id = std::to_string(message.id);
    std::string name = message.name.empty() ? concat({"id_", id_digits(message.id)}) : message.name;
    while (!names.insert(name).second) name += '_';
    text += concat({"\nBO_ ", id, " ", name, ": ", std::to_string(message.layout.size_bytes),
                    " Vector__XXX\n"});
    for (const bit_signal& entry : message.layout.signals) {
      text += signal_line(entry);
      if (entry.is_float)
        types += concat({"SIG_VALTYPE_ ", id, " ", entry.name,
                         entry.bits.length == 32 ? " : 1;\n" : " : 2;\n"});
    }
    values += page_names(message);
  }
  return concat({text, "\n", values, types});
}

bool is_dbc(std::string_view text) {
  while (!text.empty())
    if (trimmed(tables::take_line(text)).starts_with("BO_ ")) return true;
  return false;
}

result<stated_signals> read_dbc(std::string_view text) {
  dbc_reader reader;
  int line_of_quote = 0;
  for (int number = 1; !text.empty(); ++number) {
    if (!reader.is_in_text()) line_of_quote = number;
    if (const std::string_view example = reader.add(tables::take_line(text)); !example.empty())
      return error{errc::bad_input, concat({"line ", std::to_string(number),
                                            ": expected a line such as ", example})};
  }
  if (reader.is_in_text())
    return error{errc::bad_input,
                 concat({"line ", std::to_string(line_of_quote), ": a quote is never closed"})};
  return reader.take();
}

}  // namespace troupe::signals
