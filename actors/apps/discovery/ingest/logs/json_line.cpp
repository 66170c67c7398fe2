#include "actors/apps/discovery/ingest/logs/json_line.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>

#include <nlohmann/json.hpp>

#include <cmath>
#include <optional>

namespace troupe::logs {

namespace {

// Collects the keys from the events of nlohmann's SAX parser. No tree is built.
// The parser's interface sets the names of the functions.
class line_events : public nlohmann::json_sax<nlohmann::json> {
 public:
  std::optional<std::string> hex;
  std::optional<std::string> direction;
  std::optional<double> seconds;
  std::optional<std::string> flow;
  std::vector<other_key> other_keys;
  bool is_object = false;

  bool null() override { return true; }
  bool boolean(bool value) override {
    add_other(value ? "true" : "false");
    return true;
  }
  bool number_integer(std::int64_t value) override {
    return number(static_cast<double>(value), std::to_string(value));
  }
  bool number_unsigned(std::uint64_t value) override {
    return number(static_cast<double>(value), std::to_string(value));
  }
  bool number_float(double value, const std::string& text) override { return number(value, text); }
  bool string(std::string& value) override {
    add_other(value);
    if (depth_ != 1) return true;
    if (key_ == "hex") hex = std::move(value);
    if (key_ == "direction") direction = std::move(value);
    if (key_ == "flow") flow = std::move(value);
    return true;
  }
  bool binary(binary_t& /*value*/) override { return true; }
  bool start_object(std::size_t /*size*/) override {
    is_object = is_object || depth_ == 0;
    ++depth_;
    return true;
  }
  bool key(std::string& value) override {
    if (depth_ == 1) key_ = std::move(value);
    return true;
  }
  bool end_object() override {
    --depth_;
    return true;
  }
  bool start_array(std::size_t /*size*/) override {
    ++depth_;
    return true;
  }
  bool end_array() override {
    --depth_;
    return true;
  }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*what*/) override {
    return false;
  }

 private:
  void add_other(std::string_view value) {
    if (key_ == "hex" || key_ == "direction" || key_ == "t" || key_ == "flow") return;
    if (other_keys.empty() || other_keys.back().name != key_) other_keys.push_back({key_, {}});
    other_keys.back().values.append(value).push_back(' ');
  }

  bool number(double value, const std::string& text) {
    // `troupe messages` writes the number of the line or packet there.
    if (key_ != "source") add_other(text);
    if (depth_ != 1) return true;
    if (key_ == "t") seconds = value;
    if (key_ == "flow") flow = text;
    return true;
  }

  std::string key_;
  int depth_ = 0;
};

std::variant<line_message, line_error> to_message(line_events& events) {
  // About 79 years, so that sums and differences of two times fit into 64 bits of nanoseconds.
  constexpr double max_seconds = 2.5e9;
  if (!events.is_object) return line_error("not a JSON object");
  if (!events.hex) return line_error("no key \"hex\" with a text");
  auto bytes = parse_hex(*events.hex);
  if (const auto* reason = std::get_if<line_error>(&bytes)) return "\"hex\": " + *reason;
  if (!events.direction) return line_error("no key \"direction\" with a text");
  if (!events.seconds) return line_error("no key \"t\" with a number");
  if (!events.flow) return line_error("no key \"flow\" with a number or a text");
  if (*events.direction != "c2s" && *events.direction != "s2c") {
    return line_error("\"direction\" is neither \"c2s\" nor \"s2c\"");
  }
  if (!std::isfinite(*events.seconds) || std::fabs(*events.seconds) > max_seconds) {
    return line_error("\"t\" is out of range");
  }
  line_message message;
  message.bytes = std::get<std::vector<std::uint8_t>>(std::move(bytes));
  if (*events.direction == "s2c") message.dir = direction::server_to_client;
  message.seconds = *events.seconds;
  message.flow = std::move(*events.flow);
  message.other_keys = std::move(events.other_keys);
  return message;
}

}  // namespace

std::variant<line_message, line_error> parse_json_line(std::string_view line) {
  // Rejected lines are counted by their reason, so it must not name the byte.
  if (const auto excess = check_json_limits(line))
    return excess.text.substr(0, excess.text.find(','));
  line_events events;
  if (!nlohmann::json::sax_parse(line.begin(), line.end(), &events)) {
    return line_error("not JSON");
  }
  return to_message(events);
}

std::variant<std::vector<std::uint8_t>, line_error> parse_hex(std::string_view text) {
  std::size_t error_offset = 0;
  const auto bytes = from_hex(text, error_offset);
  if (!bytes) {
    const bool digit_missing = error_offset == text.size() || text[error_offset] == ' ';
    return line_error(digit_missing ? "an odd number of digits" : "not a hexadecimal digit");
  }
  if (bytes->empty()) return line_error("no bytes");
  return std::vector<std::uint8_t>(bytes->begin(), bytes->end());
}

}  // namespace troupe::logs
