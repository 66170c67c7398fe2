#include "actors/apps/discovery/ingest/carriers/key_log.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/apps/discovery/ingest/carriers/message_buffer.hpp"

namespace troupe::carriers {
namespace {

// In the order of `secret_kind`.
constexpr std::array<std::string_view, 6> secret_labels{"CLIENT_RANDOM",
                                                        "CLIENT_EARLY_TRAFFIC_SECRET",
                                                        "CLIENT_HANDSHAKE_TRAFFIC_SECRET",
                                                        "SERVER_HANDSHAKE_TRAFFIC_SECRET",
                                                        "CLIENT_TRAFFIC_SECRET_0",
                                                        "SERVER_TRAFFIC_SECRET_0"};

// OpenSSL also writes RSA beside CLIENT_RANDOM, and the secrets behind a KeyUpdate, which can be derived.
bool is_unneeded_label(std::string_view label) {
  return label == "RSA" || label.ends_with("EXPORTER_SECRET") ||
         label.ends_with("EXPORTER_MASTER_SECRET") || label.starts_with("ECH_") ||
         label.find("_TRAFFIC_SECRET_") != std::string_view::npos;
}

std::string_view take_word(std::string_view& rest) {
  rest = trimmed(rest);
  return take(rest, rest.find_first_of(" \t"));
}

std::string take_hex_word(std::string_view& rest) {
  std::size_t error_offset = 0;
  return from_hex(take_word(rest), error_offset).value_or("");
}

}  // namespace

void key_log::add(std::string_view text) {
  text = tables::without_mark(text);
  for (std::uint64_t number = 1; !text.empty(); ++number) {
    const std::string_view line = trimmed(take(text, text.find_first_of("\r\n")));
    take(text, text.starts_with("\r\n") ? 2 : 1);
    if (line.empty() || line.starts_with('#') || add_line(line)) continue;
    if (bad_lines_++ == 0) first_bad_line_ = number;
  }
}

bool key_log::add_line(std::string_view line) {
  const std::string_view label = take_word(line);
  const auto* const known = std::ranges::find(secret_labels, label);
  if (known == secret_labels.end()) return is_unneeded_label(label);
  const std::string client_random = take_hex_word(line);
  std::string secret = take_hex_word(line);
  const bool has_size =
      secret.size() == 48 || (secret.size() == 32 && known != secret_labels.begin());
  if (client_random.size() != 32 || !has_size) return false;
  if (secrets_.size() == max_connections && !has_connection(client_random)) return false;
  secrets_[client_random].at(static_cast<std::size_t>(known - secret_labels.begin())) =
      std::move(secret);
  ++used_lines_;
  return true;
}

std::string_view key_log::find(std::string_view client_random, secret_kind kind) const {
  const auto found = secrets_.find(client_random);
  if (found == secrets_.end()) return {};
  return found->second.at(static_cast<std::size_t>(kind));
}

std::string key_log::problem() const {
  if (bad_lines_ == 0) return {};
  return concat(
      {"lines of the key log that are not LABEL CLIENT_RANDOM SECRET",
       secrets_.size() == max_connections ? ", or over the limit of 262,144 connections" : "", ": ",
       std::to_string(bad_lines_), ", first at line ", std::to_string(first_bad_line_)});
}

}  // namespace troupe::carriers
