#include "actors/apps/detection/records/log_fields.hpp"

#include <nlohmann/json.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <unordered_map>

#include "messages/codecs/json_scanner.hpp"

namespace troupe::detection {
namespace {

/// Takes the events of the JSON parser, so that no tree is built.
class json_field_collector {
 public:
  json_field_collector(std::span<std::string> values, other_fields& others)
      : values_(values), others_(others) {}

  static bool null() { return true; }
  static bool binary(const nlohmann::json::binary_t& /*bytes*/) { return false; }
  bool boolean(bool value) { return string(value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return string(std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return string(std::to_string(value)); }
  bool number_float(double /*value*/, const std::string& text) { return string(text); }
  bool string(const std::string& text) {
    constexpr std::size_t max_name_bytes = 64;
    if (const auto index =
            path_.size() < max_name_bytes ? log_fields::index_of(path_) : std::nullopt) {
      add(*index, text);
    } else {
      others_.add(path_, text);
    }
    return true;
  }

  bool start_object(std::size_t /*size*/) {
    parents_.push_back(path_.size());
    return parents_.size() <= 32;
  }
  bool key(const std::string& name) {
    path_.resize(parents_.back());
    path_.append(path_.empty() ? "" : ".").append(name);
    return true;
  }
  bool end_object() {
    path_.resize(parents_.back());
    parents_.pop_back();
    return true;
  }
  bool start_array(std::size_t size) {
    ++arrays_;
    return start_object(size);
  }
  bool end_array() {
    --arrays_;
    return end_object();
  }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const std::exception& /*reason*/) {
    problem = concat({"the JSON is invalid at byte ", std::to_string(position)});
    return false;
  }

  std::string problem;

 private:
  // A shipper may keep a value under its old name and its new one. Its own host and message give way.
  void add(std::size_t index, const std::string& text) const {
    std::string& value = values_[index];
    if (index == log_field_id("host").index || index == log_field_id("message").index) {
      const bool is_sensors = path_.find("event.") != std::string::npos ||
                              path_.ends_with("url.domain") || path_.ends_with("_raw");
      if (value.empty() || is_sensors) value = text;
    } else if (arrays_ > 0 || value != text) {
      value.append(value.empty() ? "" : ",").append(text);
    }
  }

  std::span<std::string> values_;
  other_fields& others_;
  int arrays_ = 0;  // that are open
  std::string path_;
  std::vector<std::size_t> parents_;  // the sizes of their paths
};

// The parser rejects numbers that overflow and drops the sign of -0, so it gets all that might.
std::optional<std::string_view> take_plain_value(codecs::json_scanner& json) {
  if (json.is_next('"')) return json.take_string();
  const std::string_view word = json.take_literal();
  const bool is_short_decimal =
      word.size() < 40 && std::ranges::all_of(word, [](char c) { return c >= '.' && c <= '9'; });
  if (is_short_decimal ? codecs::is_json_number(word) : word == "true" || word == "false")
    return word;
  return std::nullopt;
}

// Reads the usual line faster than the parser: one object of strings, unsigned numbers and booleans. For any
// other line it returns false, and `values` may have a part of it.
bool read_flat_json(std::string_view line, std::span<std::string> values, other_fields& others) {
  codecs::json_scanner json(line);
  if (!json.take('{')) return false;
  std::string name;
  do {
    const std::optional<std::string_view> key = json.take_string();
    if (!key || !json.take(':')) return false;
    const std::optional<std::size_t> index = log_fields::index_of(name.assign(*key));
    const std::optional<std::string_view> value = take_plain_value(json);
    if (!value || (index && !values[*index].empty())) return false;
    if (index) values[*index] = *value;
    if (!index) others.add(name, *value);
  } while (json.take(','));
  return json.take('}') && json.at_end();
}

struct other_log_name {
  std::string_view name;
  log_field_id field;
};

// The names that Elastic's integrations give to the values of Zeek and Suricata, and those under which shippers
// keep a whole line.
std::vector<other_log_name> other_log_names() {
  // clang-format off
  return {{"dns.queries.rrname", "dns.rrname"}, {"dns.queries.rrtype", "dns.rrtype"},
          {"source.ip", "id.orig_h"}, {"source.port", "id.orig_p"}, {"destination.ip", "id.resp_h"},
          {"destination.port", "id.resp_p"}, {"zeek.connection.icmp.type", "id.orig_p"},
          {"zeek.connection.icmp.code", "id.resp_p"}, {"network.transport", "proto"},
          {"network.protocol", "service"}, {"network.application", "service"},
          {"source.packets", "orig_pkts"}, {"destination.packets", "resp_pkts"},
          {"source.bytes", "orig_ip_bytes"}, {"destination.bytes", "resp_ip_bytes"},
          {"zeek.connection.state", "conn_state"}, {"zeek.connection.history", "history"},
          {"zeek.dns.query", "query"}, {"zeek.dns.qtype", "qtype"}, {"zeek.dns.rcode", "rcode"},
          {"zeek.dns.answers", "answers"}, {"zeek.dns.rtt", "rtt"}, {"zeek.ssl.server.name", "server_name"},
          {"zeek.ssl.server_name", "server_name"}, {"url.domain", "host"}, {"url.original", "uri"},
          {"http.request.method", "method"}, {"http.request.referrer", "referrer"},
          {"user_agent.original", "user_agent"}, {"zeek.http.resp_mime_types", "resp_mime_types"},
          {"zeek.notice.note", "note"}, {"zeek.notice.msg", "msg"},
          {"_raw", "message"}, {"event", "message"}, {"event.original", "message"}};
  // clang-format on
}

// Zeek can be set to write id_orig_h.
std::unordered_map<std::string, std::size_t> log_field_indices() {
  std::unordered_map<std::string, std::size_t> all;
  for (std::size_t index = 0; index < log_field_names.size(); ++index)
    all.emplace(log_field_names[index], index);
  for (const auto& [other, field] : other_log_names())
    for (const char* wrapper : {"", "result.", "_source."})
      all.emplace(concat({wrapper, other}), field.index);
  for (std::size_t index = 0; index < log_field_names.size(); ++index) {
    const std::string_view known = log_field_names[index];
    for (const std::string_view wrapper : log_wrappers) {
      all.emplace(concat({wrapper, known}), index);
      if (known.starts_with("id.")) all.emplace(concat({wrapper, "id_", known.substr(3)}), index);
    }
  }
  return all;
}

}  // namespace

void other_fields::add(std::string_view name, std::string_view value, std::string_view kind) {
  constexpr std::size_t max_fields = 1024;
  constexpr std::size_t max_bytes = 128;
  // The ids of records are understood, and say nothing about the traffic.
  if (value.empty() || size_ == max_fields || name == "uid" || name == "flow_id") return;
  field& slot = size_ < slots_.size() ? slots_[size_] : slots_.emplace_back();
  ++size_;
  slot.kind = kind;
  slot.name = name.substr(0, max_bytes);
  slot.value = value.substr(0, max_bytes);
}

void other_fields::remove_if(bool (*is_known)(std::string_view name)) {
  std::size_t kept = 0;
  for (std::size_t index = 0; index < size_; ++index)
    if (!is_known(slots_[index].name) && kept++ != index)
      std::swap(slots_[kept - 1], slots_[index]);
  size_ = kept;
}

std::optional<std::size_t> log_fields::index_of(const std::string& name) {
  static const auto indices = log_field_indices();
  const auto found = indices.find(name);
  return found == indices.end() ? std::nullopt : std::optional(found->second);
}

void log_fields::clear() {
  for (std::string& value : values_) value.clear();
  problem_ = {};
}

error log_fields::read_json(std::string_view line, other_fields& others) {
  if (read_flat_json(line, values_, others)) return {};
  for (std::string& value : values_) value.clear();
  others.clear();
  json_field_collector collector(values_, others);
  if (nlohmann::json::sax_parse(line, &collector)) return {};
  return {errc::bad_input,
          collector.problem.empty() ? "the JSON has more than 32 levels" : collector.problem};
}

void log_fields::adopt_shipped_times() {
  const std::size_t duration_index = log_field_id("duration").index;
  if (has("ts")) {
    // This is Zeek's own duration, inside an event of Splunk.
    if (!has("duration")) set(duration_index, text("event.duration"));
  } else if (has("id.orig_h")) {
    set(log_field_id("ts").index, has("event.start") ? text("event.start") : text("@timestamp"));
    const auto nanoseconds = parse_number<double>(text("event.duration"));
    set(duration_index, nanoseconds ? exact_number(*nanoseconds / 1e9) : text("event.duration"));
  }
}

void log_fields::reject(log_field_id field, std::string_view expected) {
  if (problem_) return;
  problem_ = {errc::bad_input,
              concat({log_field_names[field.index], " is '", clean_text(text(field).substr(0, 60)),
                      "', and must be ", expected})};
}

address log_fields::host(log_field_id field) {
  const std::optional<address> value = address::parse(text(field));
  if (!value) reject(field, "an IP address");
  return value.value_or(address{});
}

traffic_time log_fields::time(log_field_id field) {
  if (const auto value = reader_.time(text(field), {})) return *value;
  reject(field, logged_values::time_forms);
  return {};
}

traffic_time log_fields::interval(log_field_id field) {
  if (const auto value = reader_.interval(text(field))) return *value;
  reject(field, logged_values::interval_forms(text(field)));
  return {};
}

std::uint16_t log_fields::word(log_field_id field) {
  const auto value = reader_.word(text(field));
  if (!value && has(field)) reject(field, "a number from 0 to 65535");
  return value.value_or(0);
}

float log_fields::count(log_field_id field) {
  if (const auto value = reader_.count(text(field))) return static_cast<float>(*value);
  if (has(field)) reject(field, "a whole number from 0");
  return missing;
}

std::optional<std::uint8_t> log_fields::byte(log_field_id field, int base) {
  const auto value = parse_number<std::uint8_t>(text(field), base);
  if (!value && has(field)) reject(field, "the value of one byte");
  return value;
}

}  // namespace troupe::detection
