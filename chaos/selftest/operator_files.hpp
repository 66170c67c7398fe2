#pragma once

#include <troupe/rng.hpp>
#include <troupe/support/text.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "chaos/engine/base/temporary_folder.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::chaos {

/// The files that an operator keeps for a node, in a temporary folder, and a model of the tokens in them.
/// They are real files, because a reload reads them with the code of the product.
class operator_files {
 public:
  using owner_map = std::map<std::string, http::token_owner>;  // by token

  explicit operator_files(rng& random) : random_(random) {
    for (const auto* name : {"a.token", "b.token"}) {
      auto& [file, content] = *token_files_.try_emplace(path(name)).first;
      write(file, content.admin = new_token());
    }
  }

  [[nodiscard]] std::string path(std::string_view name) const {
    return concat({folder_.path, "/", name});
  }
  static void write(const std::string& file, std::string_view text) {
    if (!(std::ofstream(file) << text << '\n' << std::flush))
      throw std::runtime_error("cannot write " + file);
  }

  /// Replaces, deletes, issues or revokes one token, or damages one of the files.
  void edit_tokens() {
    const auto file = path(random_.chance(0.5) ? "a.token" : "b.token");
    auto& content = token_files_.at(file);
    if (random_.chance(0.4)) {
      content.admin = random_.chance(0.3) ? "" : new_token();
      if (random_.chance(0.1)) content.admin.resize(random_.chance(0.5) ? 15 : 1025, 'x');
      std::filesystem::remove(file);
      if (!content.admin.empty()) write(file, content.admin);
      return;
    }
    const http::token_owner owner{static_cast<http_access>(random_.between(2, 4)),
                                  "client " + std::to_string(random_.below(3))};
    if (content.others.empty() || random_.chance(0.4))
      content.others[new_token()] = owner;
    else if (random_.chance(0.5))
      content.others.begin()->second = owner;
    else
      content.others.erase(content.others.begin());
    content.has_bad_line = random_.chance(0.1);
    std::string lines = "# issued tokens\n\n";
    for (const auto& [token, known] : content.others)
      lines += concat({to_string(known.role), " ", http::sha256_hex(token), " ", known.name, "\n"});
    write(file + ".hashes", lines + (content.has_bad_line ? "admin 00 short" : ""));
  }

  /// Learns the token that the node has written into a file that was deleted. Returns whether it has.
  bool read_created_token(const std::string& file) {
    const auto found = token_files_.find(file);
    if (found == token_files_.end() || !found->second.admin.empty()) return false;
    return static_cast<bool>(std::ifstream(file) >> found->second.admin);
  }

  /// `nullopt` means that a node has to reject the files.
  [[nodiscard]] std::optional<owner_map> tokens_in(const std::string& file) const {
    if (file.empty()) return owner_map{};
    const auto& content = token_files_.at(file);
    if (content.admin.size() < 16 || content.admin.size() > 1024 || content.has_bad_line)
      return std::nullopt;
    auto out = content.others;
    out[content.admin] = {http_access::admin, "admin"};
    return out;
  }

 private:
  struct token_file {
    std::string admin;  // empty while the file is missing
    owner_map others;
    bool has_bad_line = false;
  };

  [[nodiscard]] std::string new_token() {
    auto token = std::to_string(++last_token_);
    token.resize(random_.chance(0.5) ? 16 : 1024, '~');
    return token;
  }

  rng& random_;
  temporary_folder folder_;
  std::map<std::string, token_file> token_files_;  // by path
  int last_token_ = 0;
};

using values_by_key = std::map<std::string_view, std::vector<std::string>>;

/// The keys that docs/reference/configuration.md marks with "reload", except for those of TLS.
[[nodiscard]] inline values_by_key reloadable_values(const operator_files& files) {
  return {{"log.level", {"trace", "debug", "info", "warn", "error", "off"}},
          {"log.file", {files.path("a.log"), files.path("b.log"), files.path("c.log")}},
          {"http.token_file", {files.path("a.token"), files.path("b.token"), ""}},
          {"http.trust_loopback", {"true", "false"}},
          {"http.allowed_hosts", {"", "node.example"}},
          {"http.client_header", {"", "X-Client"}},
          {"http.writes_need_operator", {"true", "false"}},
          {"http.allowed_origins", {"", "https://shop.example"}},
          {"http.ofrep_origins", {"", "https://shop.example"}},
          {"http.body_limit_bytes", {"1KiB", "512KiB"}},
          {"http.buffer_bytes", {"1MiB", "2MiB"}},
          {"http.request_time", {"1s", "10s"}},
          {"http.idle_time", {"1s", "75s"}},
          {"http.max_connection_age", {"0s", "1h"}},
          {"http.handover_time", {"0s", "1s"}},
          {"http.prefer_http2", {"true", "false"}},
          {"http.half_close_cancels", {"true", "false"}},
          {"http.max_connections", {"16", "20", "100"}},
          {"http.client_connections", {"4", "50"}},
          {"http.max_requests", {"1", "50"}},
          {"http.client_requests", {"1", "50"}},
          {"http.access_log_rate", {"0", "20"}},
          {"discovery.mode", {"fast", "balanced"}},
          {"discovery.level", {"basic", "standard"}},
          {"discovery.deadline", {"5ms", "100ms"}},
          {"discovery.deadline_limit", {"1s", "1m"}},
          {"rate_limit.per_client", {"0", "5"}},
          {"rate_limit.client_burst", {"1", "200"}},
          {"rate_limit.total", {"0", "5"}},
          {"rate_limit.total_burst", {"1", "2000"}},
          {"rate_limit.clients", {"1", "10000"}},
          {"ingest.group_budget_bytes", {"1MiB", "64MiB"}},
          {"ingest.group_budget_messages", {"16", "100000"}},
          {"ingest.stream_budget_bytes", {"4KiB", "1MiB"}},
          {"ingest.message_limit_bytes", {"64B", "64KiB"}},
          {"rollouts.ready_time", {"1s", "1m"}},
          {"rollouts.keep_previous", {"1m", "1h"}},
          {"models.require_signatures", {"true", "false"}},
          {"models.trusted_keys", {"[]", "[a]"}},
          {"models.revoked_keys", {"[]", "[a, b]"}},
          {"models.max_bytes", {"1MiB", "64MiB"}}};
}

}  // namespace troupe::chaos
