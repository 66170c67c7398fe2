// This is the only file of the folder that uses nlohmann::json and zlib.
#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "actors/files/input_file.hpp"

namespace troupe::grammar {

namespace {

constexpr std::uint32_t max_flow = 1'000'000;
constexpr double max_seconds = 9e9;                              // fits into 64 bits of nanoseconds
constexpr std::size_t max_file_bytes = std::size_t{256} << 20U;  // after decompression

/// Says what is wrong with a line. `read_labelled_protocol` catches it and adds the line's number.
struct bad_line : std::runtime_error {
  using std::runtime_error::runtime_error;
};

std::uint8_t nibble(char digit) {
  const int value = hex_digit_value(digit);
  if (value >= 0 && !(digit >= 'A' && digit <= 'F')) return static_cast<std::uint8_t>(value);
  throw bad_line("\"hex\" has a character that is no hexadecimal digit (0-9, a-f)");
}

std::vector<std::uint8_t> bytes_of(const std::string& hex) {
  if (hex.empty() || hex.size() % 2 != 0) throw bad_line("\"hex\" is not whole bytes");
  std::vector<std::uint8_t> out;
  for (std::size_t offset = 0; offset < hex.size(); offset += 2) {
    out.push_back(static_cast<std::uint8_t>(nibble(hex[offset]) << 4U | nibble(hex[offset + 1])));
  }
  return out;
}

std::uint32_t number_in(const nlohmann::json& object, const char* key, std::uint32_t max_value) {
  const auto& value = object.at(key);
  if (!value.is_number_unsigned() || value.get<std::uint64_t>() > max_value) {
    throw bad_line(std::string("\"").append(key).append("\" is no whole number from 0 to ") +
                   std::to_string(max_value));
  }
  return value.get<std::uint32_t>();
}

message message_of(const nlohmann::json& line) {
  message out;
  out.flow = number_in(line, "flow", max_flow);
  const auto& direction_name = line.at("direction").get_ref<const std::string&>();
  if (direction_name != "c2s" && direction_name != "s2c")
    throw bad_line("\"direction\" is not c2s or s2c");
  out.dir = direction_name == "c2s" ? direction::client_to_server : direction::server_to_client;
  const auto seconds = line.at("t").get<double>();
  if (!(std::abs(seconds) <= max_seconds)) throw bad_line("\"t\" is no time in seconds");
  out.since_start = duration(static_cast<std::int64_t>(seconds * 1e9));
  return out;
}

std::vector<labelled_field> fields_of(const nlohmann::json& line, std::uint32_t size) {
  std::vector<labelled_field> out;
  std::uint32_t end = 0;
  for (const auto& entry : line.at("fields")) {
    labelled_field field{.offset = number_in(entry, "offset", size),
                         .size = number_in(entry, "length", size),
                         .name = entry.at("name").get<std::string>(),
                         .type = entry.at("type").get<std::string>()};
    if (field.offset != end || field.size == 0 || field.size > size - end) {
      throw bad_line("a field at offset " + std::to_string(field.offset) + " of " +
                     std::to_string(field.size) + " bytes, where one of 1 to " +
                     std::to_string(size - end) + " bytes at offset " + std::to_string(end) +
                     " must follow");
    }
    end += field.size;
    out.push_back(std::move(field));
  }
  if (end != size) {
    throw bad_line("the fields end at offset " + std::to_string(end) + ", the message at " +
                   std::to_string(size));
  }
  return out;
}

void add(labelled_protocol& protocol, std::string_view text) {
  if (const auto excess = check_json_limits(text)) throw bad_line(excess.text);
  const auto line = nlohmann::json::parse(text);
  const auto bytes = bytes_of(line.at("hex").get_ref<const std::string&>());
  const auto origin = message_of(line);
  protocol.add(origin, bytes, fields_of(line, static_cast<std::uint32_t>(bytes.size())),
               line.value("message_type", ""));
}

error input_error(std::string text) { return {errc::bad_input, std::move(text)}; }

}  // namespace

void labelled_protocol::add(message origin, std::span<const std::uint8_t> bytes,
                            std::vector<labelled_field> labels, std::string type) {
  origin.offset = static_cast<std::uint32_t>(traffic.bytes.size());
  origin.size = static_cast<std::uint32_t>(bytes.size());
  traffic.bytes.insert(traffic.bytes.end(), bytes.begin(), bytes.end());
  if (origin.flow >= traffic.flows.size()) traffic.flows.resize(origin.flow + 1);
  traffic.messages.push_back(origin);
  traffic.messages_seen = traffic.messages.size();
  traffic.bytes_seen = traffic.bytes.size();
  fields.push_back(std::move(labels));
  types.push_back(std::move(type));
}

result<labelled_protocol> read_labelled_protocol(std::string_view text, const std::string& name) {
  labelled_protocol out;
  out.traffic.name = name;
  std::size_t line_number = 0;
  for (std::size_t offset = 0; offset < text.size();) {
    ++line_number;
    const auto end = std::min(text.find('\n', offset), text.size());
    const auto line = text.substr(offset, end - offset);
    offset = end + 1;
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    try {
      add(out, line);
    } catch (const std::exception& exception) {
      return input_error("line " + std::to_string(line_number) + ": " + exception.what());
    }
  }
  if (out.traffic.messages.empty()) return input_error("there is no message");
  return out;
}

result<labelled_protocol> load_labelled_protocol(const std::string& path) {
  auto text = ingest::read_text_input(path, max_file_bytes, "labelled messages");
  if (!text) return text.error();
  const auto file = std::filesystem::path(path).filename().string();
  auto read = read_labelled_protocol(*text, file.substr(0, file.find('.')));
  if (!read) read.error().text.insert(0, path + ": ");
  return read;
}

result<std::vector<labelled_protocol>> load_labelled_protocols(const std::string& folder) {
  std::vector<std::string> paths;
  std::error_code folder_error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, folder_error)) {
    const auto path = entry.path().string();
    if (path.ends_with(".jsonl") || path.ends_with(".jsonl.gz")) paths.push_back(path);
  }
  if (folder_error) return input_error(folder + ": " + folder_error.message());
  if (paths.empty()) return input_error(folder + ": has no .jsonl or .jsonl.gz");
  std::ranges::sort(paths);
  std::vector<labelled_protocol> out;
  for (const auto& path : paths) {
    auto read = load_labelled_protocol(path);
    if (!read) return read.error();
    auto& protocol = *read;
    const auto duplicate = std::ranges::find(out, protocol.traffic.name,
                                             [](const auto& other) { return other.traffic.name; });
    if (duplicate != out.end()) {
      return input_error(
          path + ": there is another file of the protocol " + protocol.traffic.name +
          ", the name up to its first dot. One file a protocol: join or rename them");
    }
    out.push_back(std::move(protocol));
  }
  return out;
}

}  // namespace troupe::grammar
