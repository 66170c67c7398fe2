#include "runtime/modules/alerts/channel.hpp"

#include <troupe/support/enum_named.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "messages/codecs/base64.hpp"
#include "runtime/modules/alerts/fields.hpp"
#include "runtime/shared/secret_rule.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_channels = 16;
constexpr std::size_t max_secret_bytes = 2048;

bool is_mail_address(std::string_view text) {
  const auto fits = [](char c) {
    return c > ' ' && c < 0x7f && std::string_view("<>()[],;:\\\"").find(c) == std::string::npos;
  };
  return text.size() <= 254 && std::ranges::all_of(text, fits) &&
         std::ranges::count(text, '@') == 1 && text.front() != '@' && text.back() != '@';
}

void read_mail_fields(field_reader& fields, channel& out) {
  fields.require("from");
  out.from = fields.text("from");
  out.to = fields.list("to");
  out.user = fields.text("user");
  out.requires_tls = fields.flag("tls", true);
  if (!is_mail_address(out.from)) fields.reject("from", "expected an address like a@example.org");
  if (out.to.empty() || !std::ranges::all_of(out.to, is_mail_address))
    fields.reject("to", "expected addresses like a@example.org");
  if (out.user.empty() != out.secret_file.empty())
    fields.reject("user", "it needs secret_file with the password, and the other way round");
}

void read_alertmanager_fields(field_reader& fields, channel& out) {
  out.user = fields.text("user");
  if (out.user.find(':') != std::string::npos)
    fields.reject("user", "it must have no colon; the password belongs in secret_file");
  if (!out.user.empty() && out.secret_file.empty())
    fields.reject("user", "it needs secret_file with the password");
}

void read_address_fields(field_reader& fields, channel& out) {
  // Whoever knows the address of a Slack webhook can post to it.
  if (out.kind == channel_kind::slack) {
    fields.require("url_file");
  } else {
    out.url = fields.text("url");
    out.secret_file = fields.text("secret_file");
  }
  out.url_file = fields.text("url_file");
  out.ca_file = fields.text("ca_file");
  out.timeout = fields.time("timeout", out.timeout, 100ms, 25s);
  if (out.url.empty() == out.url_file.empty()) fields.reject("url", "give either url or url_file");
  if (out.kind == channel_kind::pagerduty || out.kind == channel_kind::webhook)
    fields.require("secret_file");
  if (out.kind == channel_kind::mail) read_mail_fields(fields, out);
  if (out.kind == channel_kind::alertmanager) read_alertmanager_fields(fields, out);
}

void read_route_fields(field_reader& fields, channel& out) {
  for (const std::string& word : fields.list("severities")) {
    const auto severity = enum_named(word, all_severities);
    if (!severity) fields.reject("severities", "expected some of info, warning, error, critical");
    out.route.severities.push_back(severity.value_or(alert_severity::info));
  }
  if (fields.has("severities") && out.route.severities.empty())
    fields.reject("severities", "it is empty; to send nothing, write enabled: false");
  if (out.route.severities.empty())
    out.route.severities.assign(all_severities.begin() + 1, all_severities.end());
  if (auto patterns = fields.list("rules"); !patterns.empty())
    out.route.rules = std::move(patterns);
  // Alertmanager wants each alert again every 30 s to 3 min, and PagerDuty escalates by itself.
  out.route.needs_refresh = out.kind == channel_kind::alertmanager;
  out.route.has_incidents = out.kind == channel_kind::pagerduty;
  const duration usual = out.kind == channel_kind::pagerduty ? 0h : 4h;
  out.route.repeat = std::chrono::ceil<store_time>(
      out.route.needs_refresh ? 1min : fields.time("repeat", usual, 0s, 168h));
}

// A pipe would block, so only a regular file is opened.
result<std::string> read_secret_line(const std::string& file) {
  std::error_code unreadable;
  std::ifstream stream;
  if (std::filesystem::is_regular_file(file, unreadable)) stream.open(file, std::ios::binary);
  if (!stream.is_open()) return error{errc::bad_config, "it names no file that can be read"};
  std::string content(max_secret_bytes + 1, '\0');
  stream.read(content.data(), static_cast<std::streamsize>(content.size()));
  content.resize(static_cast<std::size_t>(stream.gcount()));
  const std::string_view line = trimmed(tables::without_mark(content));
  if (content.size() > max_secret_bytes || line.empty() || std::ranges::any_of(line, is_control))
    return error{errc::bad_config, "the file must have one line of 1 to 2,048 bytes in UTF-8"};
  return std::string(line);
}

// Standard Webhooks writes a key as "whsec_" and base64. Any other text is the key itself.
result<std::string> signing_key_in(std::string text) {
  if (text.starts_with("whsec_")) text = codecs::decode_base64(text.substr(6)).value_or("");
  if (text.size() >= 24) return text;
  return error{errc::bad_config, "expected a key of 24 bytes or more, plain or as whsec_BASE64"};
}

std::string defect_without_tls(const channel& target) {
  if (target.kind == channel_kind::mail)
    return target.requires_tls ? "" : "only a server on loopback may have tls: false";
  const bool sends_secret = !target.url_file.empty() ||
                            (!target.secret_file.empty() && target.kind != channel_kind::webhook);
  return sends_secret ? "a secret is sent only by https, or to loopback" : "";
}

std::string defect_of_address(const channel& target, const channel_access& access) {
  const bool is_mail = target.kind == channel_kind::mail;
  const bool is_plain = access.url.starts_with(is_mail ? "smtp://" : "http://");
  if ((!is_plain && !access.url.starts_with(is_mail ? "smtps://" : "https://")) ||
      http::host_in_url(access.url).empty()) {
    return is_mail ? "expected smtp://HOST:PORT or smtps://HOST:PORT"
                   : "expected an address that begins with https:// or http://";
  }
  if (http::has_credentials(access.url)) {
    const bool has_login = is_mail || target.kind == channel_kind::alertmanager;
    return concat({"the address has a user or a password in it; use secret_file",
                   has_login ? " and user" : ""});
  }
  if (http::may_send_secret(http::host_in_url(access.url), !is_plain)) return {};
  return defect_without_tls(target);
}

}  // namespace

result<channel_access> read_access(const channel& target) {
  const auto problem = [&](std::string_view field, std::string_view reason) {
    return error{errc::bad_config,
                 concat({"alerts.channels.", target.name(), ".", field, ": ", reason})};
  };
  channel_access access{.url = target.url};
  if (target.kind == channel_kind::log) return access;
  if (!target.url_file.empty()) {
    auto url = read_secret_line(target.url_file);
    if (!url) return problem("url_file", url.error().text);
    access.url = *std::move(url);
  }
  if (const std::string defect = defect_of_address(target, access); !defect.empty())
    return problem(target.url.empty() ? "url_file" : "url", defect);
  std::error_code unreadable;
  if (!target.ca_file.empty() && !std::filesystem::is_regular_file(target.ca_file, unreadable))
    return problem("ca_file", "it names no file");
  if (target.secret_file.empty()) return access;
  auto secret = read_secret_line(target.secret_file);
  if (secret && target.kind == channel_kind::webhook) secret = signing_key_in(*secret);
  if (!secret) return problem("secret_file", secret.error().text);
  access.secret = *std::move(secret);
  return access;
}

result<std::vector<channel>> channels_in(const alerts_settings& settings, bool is_simulated) {
  const auto named = fields_by_name("alerts.channels", settings.channels);
  if (!named) return named.error();
  if (named->size() > max_channels)
    return error{errc::bad_config, "alerts.channels: there are 16 channels at most"};
  std::vector<channel> all;
  for (const auto& [name, values] : *named) {
    field_reader fields(concat({"alerts.channels.", name}), values);
    fields.require("type");
    channel added{
        .kind = fields.named("type", all_channel_kinds, channel_kind::webhook),
        .route = {.channel = name,
                  .group_wait = std::chrono::ceil<store_time>(settings.group_wait),
                  .group_interval = std::chrono::ceil<store_time>(settings.group_interval)}};
    const bool is_enabled = fields.flag("enabled", true);
    read_route_fields(fields, added);
    if (added.kind != channel_kind::log) read_address_fields(fields, added);
    if (auto problem = fields.finish()) return problem;
    if (!is_enabled) continue;
    if (is_simulated) added.kind = channel_kind::log;
    if (const auto access = read_access(added); !access) return access.error();
    all.push_back(std::move(added));
  }
  return all;
}

}  // namespace troupe::alerts
