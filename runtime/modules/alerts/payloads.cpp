#include "runtime/modules/alerts/payloads.hpp"

#include <troupe/support/text.hpp>

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <nlohmann/json.hpp>
#include <troupe/support/utc_time.hpp>

#include <algorithm>
#include <ctime>
#include <stdexcept>

#include "messages/codecs/base64.hpp"

namespace troupe::alerts {
namespace {

using nlohmann::json;

constexpr std::size_t max_slack_bytes = 3900;  // Slack advises 4,000 characters.
constexpr std::size_t max_listed_alerts = 100;
// Alertmanager ends an alert by itself after this time, so five refreshes may get lost.
constexpr store_time alertmanager_lifetime = std::chrono::minutes(6);

std::string body_of(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string rfc3339(store_time time) {
  return concat({format_utc(time.count() / 1000, "%Y-%m-%dT%H:%M:%S."),
                 std::to_string(1000 + time.count() % 1000).substr(1), "Z"});
}

std::string mail_date(store_time time) {
  return format_utc(time.count() / 1000, "%d %b %Y %T +0000");
}

const char* status_word(bool has_ended) { return has_ended ? "resolved" : "firing"; }

std::string line_of(const alert& subject) {
  const std::string labels = labels_text(subject.labels);
  const std::string head = concat({status_word(subject.has_ended()), ": ", subject.rule,
                                   labels.empty() ? "" : " (", labels, labels.empty() ? "" : ")"});
  if (subject.has_ended()) return concat({head, " at ", rfc3339(subject.ended)});
  return concat({head, ": ", subject.summary, subject.summary.empty() ? "" : "; ", subject.detail,
                 "; since ", rfc3339(subject.since), " on ", join(subject.nodes, ", ")});
}

std::string more_text(std::size_t count) {
  return concat({"and ", std::to_string(count), " more; see `alerts list`"});
}

std::vector<std::string> lines_of(const notification& message) {
  std::vector<std::string> lines;
  for (const alert& each : message.alerts) {
    if (lines.size() == max_listed_alerts) {
      lines.push_back(more_text(message.alerts.size() - max_listed_alerts));
      break;
    }
    lines.push_back(line_of(each));
  }
  return lines;
}

// The labels are the identity there, so all that changes is among the annotations.
payload for_alertmanager(const channel& target, const channel_access& access,
                         const notification& message, const std::string& cluster, store_time now) {
  json all = json::array();
  for (const alert& each : message.alerts) {
    label_map labels = each.labels;
    labels["alertname"] = each.rule;
    labels["severity"] = to_string(each.severity);
    labels["cluster"] = cluster;
    const store_time end = each.has_ended() ? each.ended : now + alertmanager_lifetime;
    all.push_back({{"labels", labels},
                   {"annotations",
                    {{"summary", each.summary},
                     {"description", each.detail},
                     {"nodes", join(each.nodes, ", ")}}},
                   {"startsAt", rfc3339(each.since)},
                   {"endsAt", rfc3339(std::max(end, each.since))}});
  }
  payload out{.body = body_of(all)};
  if (access.secret.empty()) return out;
  // Alertmanager itself knows only passwords. A token is for a proxy in front of it.
  out.headers = {
      {"Authorization",
       target.user.empty()
           ? concat({"Bearer ", access.secret})
           : concat({"Basic ", codecs::encode_base64(concat({target.user, ":", access.secret}))})}};
  return out;
}

// 100 lines of at most 2,000 bytes stay below the 512 KB of an event, even if each byte is escaped.
payload for_pagerduty(const channel_access& access, const notification& message,
                      const std::string& cluster) {
  json event{{"routing_key", access.secret},
             {"event_action", message.is_resolved() ? "resolve" : "trigger"},
             {"dedup_key", message.incident}};
  if (message.is_resolved()) return {.body = body_of(event)};
  std::vector<std::string> lines = lines_of(message);
  for (std::string& line : lines) line = bounded_text(line, 2000);
  event["payload"] = {
      {"summary", bounded_text(concat({title_of(message, cluster), " ", lines.at(0)}), 1024)},
      {"source", cluster},
      {"severity", to_string(message.severity())},
      {"timestamp", rfc3339(message.time)},
      {"group", message.group},
      {"custom_details", {{"alerts", lines}}}};
  return {.body = body_of(event)};
}

std::string escaped_for_slack(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '&': out += "&amp;"; break;
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      default: out += c;
    }
  }
  return out;
}

payload for_slack(const notification& message, const std::string& cluster) {
  std::string text = escaped_for_slack(title_of(message, cluster));
  for (std::size_t index = 0; index < message.alerts.size(); ++index) {
    const std::string line = escaped_for_slack(bounded_text(line_of(message.alerts[index]), 900));
    const bool fits = text.size() + line.size() < max_slack_bytes;
    text += concat({"\n", fits ? line : more_text(message.alerts.size() - index)});
    if (!fits) break;
  }
  return {.body = body_of({{"text", text}, {"mrkdwn", false}, {"unfurl_links", false}})};
}

// RFC 2047: an encoded word has 75 characters at most, and splits no character.
std::string subject_header(std::string_view title) {
  if (std::ranges::all_of(title, is_printable) && title.find("=?") == std::string_view::npos)
    return std::string(title);
  std::vector<std::string> words;
  while (!title.empty()) {
    std::size_t size = std::min<std::size_t>(title.size(), 39);
    while (size > 1 && size < title.size() && utf8_size(title, size) == 0) --size;
    words.push_back(concat({"=?UTF-8?B?", codecs::encode_base64(title.substr(0, size)), "?="}));
    title.remove_prefix(size);
  }
  return join(words, "\r\n ");
}

// In base64 no line is too long, and none is the dot that ends a mail.
payload for_mail(const channel& target, const notification& message, const std::string& cluster) {
  const std::string domain = target.from.substr(target.from.find('@'));
  const std::string first = concat({"<", message.incident, "-1", domain, ">"});
  const std::string id = concat({"<", message.id, domain, ">"});
  std::vector<std::string> lines{concat({"Date: ", mail_date(message.time)}),
                                 concat({"From: ", target.from}),
                                 concat({"To: ", join(target.to, ",\r\n ")}),
                                 concat({"Subject: ", subject_header(title_of(message, cluster))}),
                                 concat({"Message-ID: ", id})};
  if (id != first) lines.push_back(concat({"In-Reply-To: ", first, "\r\nReferences: ", first}));
  lines.emplace_back(
      "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; "
      "charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n");
  const std::string text = codecs::encode_base64(concat({join(lines_of(message), "\r\n"), "\r\n"}));
  for (std::size_t offset = 0; offset < text.size(); offset += 76)
    lines.push_back(text.substr(offset, 76));
  return {.body = concat({join(lines, "\r\n"), "\r\n"})};
}

std::string signature_of(const std::string& key, std::string_view content) {
  std::array<std::uint8_t, 32> digest{};
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_bytes(content).data(),
           content.size(), digest.data(), nullptr) == nullptr) {
    throw std::runtime_error("OpenSSL cannot compute HMAC-SHA256");
  }
  return codecs::encode_base64(as_text(digest));
}

// The headers are those of the Standard Webhooks specification.
payload for_webhook(const channel_access& access, const notification& message,
                    const std::string& cluster, store_time now) {
  json listed = json::array();
  for (const alert& each : message.alerts) {
    listed.push_back({{"key", each.key()},
                      {"status", status_word(each.has_ended())},
                      {"rule", each.rule},
                      {"severity", to_string(each.severity)},
                      {"labels", each.labels},
                      {"summary", each.summary},
                      {"detail", each.detail},
                      {"nodes", each.nodes},
                      {"since", rfc3339(each.since)},
                      {"ended", each.has_ended() ? json(rfc3339(each.ended)) : json()}});
  }
  const std::string body =
      body_of({{"type", concat({"alerts.", status_word(message.is_resolved())})},
               {"timestamp", rfc3339(message.time)},
               {"data",
                {{"version", 1},
                 {"cluster", cluster},
                 {"incident", message.incident},
                 {"group", message.group},
                 {"severity", to_string(message.severity())},
                 {"alerts", listed}}}});
  const std::string seconds = std::to_string(now.count() / 1000);
  const std::string signature =
      signature_of(access.secret, concat({message.id, ".", seconds, ".", body}));
  return {body,
          {{"webhook-id", message.id},
           {"webhook-timestamp", seconds},
           {"webhook-signature", concat({"v1,", signature})}}};
}

}  // namespace

std::string title_of(const notification& message, const std::string& cluster) {
  const auto firing = std::ranges::count(message.alerts, false, &alert::has_ended);
  const std::string state = firing == 0 ? "RESOLVED" : concat({"FIRING:", std::to_string(firing)});
  return bounded_text(concat({"[", state, "] ", to_string(message.severity()), ": ", message.group,
                              " (", cluster, ")"}),
                      200);
}

payload payload_of(const channel& target, const channel_access& access, const notification& message,
                   const std::string& cluster, store_time now) {
  switch (target.kind) {
    case channel_kind::alertmanager: return for_alertmanager(target, access, message, cluster, now);
    case channel_kind::pagerduty: return for_pagerduty(access, message, cluster);
    case channel_kind::slack: return for_slack(message, cluster);
    case channel_kind::mail: return for_mail(target, message, cluster);
    case channel_kind::webhook: return for_webhook(access, message, cluster, now);
    case channel_kind::log: break;
  }
  return {.body = join(lines_of(message), " | ")};
}

}  // namespace troupe::alerts
