#include "actors/apps/detection/outside/list_headings.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>
#include <vector>

namespace troupe::detection {
namespace {

bool is_word_byte(char c) {
  return static_cast<unsigned char>(c) > 127 || tables::is_digit(c) || (c >= 'a' && c <= 'z') ||
         (c >= 'A' && c <= 'Z');
}

/// In lower case. "phishingDomain" has two, and a remark in brackets has none.
std::vector<std::string> words_of_heading(std::string_view heading) {
  std::vector<std::string> words;
  char previous = ' ';
  for (const char c : heading.substr(0, heading.find('('))) {
    const bool is_hump = previous >= 'a' && previous <= 'z' && c >= 'A' && c <= 'Z';
    if (is_word_byte(c) && (is_hump || !is_word_byte(previous))) words.emplace_back();
    if (is_word_byte(c)) words.back() += c;
    previous = c;
  }
  for (std::string& word : words) word = tables::lower_case(word);
  return words;
}

bool has_word_among(const std::vector<std::string>& words, std::string_view known) {
  return std::ranges::any_of(
      words, [&](const std::string& word) { return tables::is_among(word, known); });
}

bool has_part_among(std::string_view word, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(
      parts, [&](std::string_view part) { return word.find(part) != std::string_view::npos; });
}

/// The role of the noun that ends a heading, as in "C2 IP address" and "phishing site".
column_role role_of_noun(const std::vector<std::string>& words) {
  const std::string& noun = words.back();
  if (tables::is_among(noun, "url urls uri")) return column_role::url;
  const bool is_host =
      tables::is_among(noun,
                       "ip ips ipv4 ipv6 address addresses domain domains fqdn host hosts hostname "
                       "site server c2 network cidr subnet") ||
      (noun == "name" && has_word_among(words, "domain host"));
  return is_host ? column_role::host : column_role::other;
}

}  // namespace

std::string heading_word(std::string_view text) {
  std::string word = tables::lower_case(composed(text));
  std::erase_if(word, [](char c) { return !is_word_byte(c); });
  return word;
}

column_role role_of_plain_heading(std::string_view heading) {
  static constexpr auto roles = std::to_array<std::pair<column_role, std::string_view>>(
      {{column_role::value,
        "indicator indicators ioc iocs iocvalue indicatorvalue value data observable"},
       {column_role::url, "url urls uri"},
       {column_role::host,
        "ip ips ipv4 ipv6 ipaddress ipaddr address dstip destip destinationip c2 c2ip network "
        "range domain domains domainname fqdn host hostname"},
       {column_role::prefix,
        "cidr subnet prefix prefixlen prefixlength mask masklen netmask subnetmask"},
       {column_role::port, "port ports dstport destport destinationport c2port"},
       {column_role::first, "start startip ipstart firstip ipfrom rangestart startaddress"},
       {column_role::last, "end endip ipend lastip ipto rangeend endaddress"},
       {column_role::type, "type indicatortype ioctype entitytype"},
       {column_role::source, "metasource"},
       {column_role::removal, "metaremove revoked"},
       {column_role::exception, "metawhitelist whitelist whitelisted allowlist allowlisted"},
       {column_role::to_ids, "toids"},
       {column_role::deleted, "deleted"}});
  const std::string word = heading_word(heading);
  for (const auto& [role, words] : roles)
    if (!word.empty() && tables::is_among(word, words)) return role;
  return column_role::other;
}

column_role role_of_heading(std::string_view heading) {
  constexpr std::size_t max_words = 4;
  if (const column_role role = role_of_plain_heading(heading); role != column_role::other)
    return role;
  const std::vector<std::string> words = words_of_heading(heading);
  if (has_word_among(words,
                     "meta reference references link report reporter comment description note "
                     "notes victim target targeted imitated impersonated spoofed legitimate legit "
                     "original brand email mail mac wallet registrar sensor file filename"))
    return column_role::remark;
  if (words.empty() || words.size() > max_words) return column_role::other;
  const column_role role = role_of_noun(words);
  if (role == column_role::other ||
      has_word_among(words,
                     "c2 cc cnc command phishing phish malicious bad attacker payload callback ioc "
                     "indicator fake lookalike"))
    return role;
  return role == column_role::url ? column_role::possible_url : column_role::possible_host;
}

// Types have no common names, so those are recognised whose values could pass for a domain or a URL.
bool is_foreign_type(std::string_view type) {
  const std::string word = heading_word(type);
  return tables::is_among(word, "link reference description comment text") ||
         has_part_among(word,
                        {"file", "hash", "md5", "sha1", "sha2", "email", "software", "username"});
}

bool is_network_type(std::string_view type) {
  const std::string word = heading_word(type);
  return word.starts_with("ip") || has_part_among(word, {"domain", "hostname", "url", "uri"});
}

// Spreadsheets write these words in their own language, and numbers as 1.0.
bool means_yes(std::string_view cell) {
  return tables::is_among(tables::lower_case(trimmed(cell)),
                          "1 1.0 1,0 t true y yes wahr vrai verdadero vero ja oui si x ✓ ✔");
}

bool means_no(std::string_view cell) {
  return tables::is_among(tables::lower_case(trimmed(cell)),
                          "0 0.0 0,0 f false n no falsch faux falso nein non");
}

}  // namespace troupe::detection
