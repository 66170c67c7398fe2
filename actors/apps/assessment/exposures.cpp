#include "actors/apps/assessment/exposures.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/ber.hpp"

namespace troupe::assessment {
namespace {

struct secret_rule {
  secret_rule(std::string_view name, const std::string& expression, severity rank = severity::high)
      : field(name), pattern(expression), level(rank) {}

  std::string_view field;
  byte_pattern pattern;
  severity level;
};

void find_in_logins(std::string_view bytes, const exposure_visitor& visit) {
  static const std::string bulk = R"(\r\n\$\d+\r\n)";  // before each word of a Redis command
  static const std::string literal = R"((?:\{\d+\+?\}\r\n)?)";  // before a string of IMAP
  static const std::string sasl = R"((?im)^(?:AUTH|\w+ AUTHENTICATE) )";
  static const auto rules = std::to_array<secret_rule>({
      {"header Authorization: Basic",
       R"((?im)^(?:proxy-)?authorization:[ \t]*basic +([\w+/=]{4,}))"},
      {"header Authorization: Bearer",
       R"((?im)^(?:proxy-)?authorization:[ \t]*(?:bearer|token) +([!-~]{4,}))"},
      {"header with a key or token",
       R"((?im)^[\w-]*(?:api-?key|(?:auth|access|private|security|vault)-token): *([!-~]{8,}))"},
      {"session cookie",
       R"((?i)(?:cookie:|;) ?[\w.-]*(?:sess(?:ion)?_?id|session|\bsid)=([\w%+/=.:|-]{8,}))",
       severity::medium},
      {"argument of IMAP LOGIN", R"((?im)^(?:[a-z.]*[\d.]+|(?-i:[a-z])) LOGIN )" + literal +
                                     R"((?:"[^"\r\n]*"|[!-~]+) )" + literal + R"(([^\r\n]+)\r\n)"},
      {"response of SASL PLAIN or OAuth",
       sasl + R"((?:PLAIN|XOAUTH2|OAUTHBEARER)(?: |\r\n)([\w+/=]{8,}))"},
      {"password of SASL LOGIN", sasl + R"(LOGIN(?: |\r\n)[\w+/=]+\r\n([\w+/=]{4,}))"},
      {"response of SASL PLAIN or OAuth", R"(<auth [^<>]*mechanism=.PLAIN[^<>]*>([\w+/=]{8,}))"},
      {"argument of Redis AUTH",
       concat({R"((?i)\*(?:2)", bulk, "AUTH|(?:3|[57]", bulk, "HELLO", bulk, R"(\d))", bulk, "AUTH",
               bulk, R"([^\r]*))", bulk, R"(([^\r]+))"})},
      {"argument of Redis CONFIG SET",
       concat({"(?i)SET", bulk, "(?:requirepass|masterauth)", bulk, R"(([^\r]+))"})},
      {"password in an SQL statement",
       R"((?i)\b(?:(?:USER|ROLE) [ -~]{1,80}? PASSWORD|IDENTIFIED BY) '((?:[^'\x00]|'')+))"},
      {"MD5 response of PostgreSQL", R"(p\x00\x00\x00\x28md5([0-9a-f]{32}))", severity::medium},
      {"private key in PEM",
       R"(-----BEGIN (?:RSA |EC |DSA |OPENSSH )?PRIVATE KEY-----([\w+/=\s\\]{40,}))"},
      {"JSON Web Token", R"(\b(eyJ[\w-]{8,}\.eyJ[\w-]{8,}\.[\w-]*))", severity::medium},
  });
  for (const secret_rule& rule : rules)
    rule.pattern.for_each(bytes,
                          [&](std::string_view value) { visit({rule.field, value, rule.level}); });
}

/// Such as "Forgot your password?" and "pass=120". `value` is a view into `bytes`.
bool is_label_or_count(std::string_view bytes, std::string_view value) {
  static const byte_pattern label(R"((?i) password|password )");
  const auto offset = static_cast<std::size_t>(value.data() - bytes.data());
  return label.occurs_in(value) ||
         (bytes.substr(0, offset).ends_with("pass=") && value.size() < 4 &&
          std::ranges::all_of(value, tables::is_digit));
}

void find_named_values(std::string_view bytes, const exposure_visitor& visit) {
  static const std::string name =
      R"((?:pass(?:word|wd|phrase|code)[12]?|(?:\b|user_|admin_|db_|wifi_)pass|pwd|secret|psk|(?:api|secret|private|local)[_-]?key|(?:access|auth|refresh)[_-]?token))";
  static const auto rules = std::to_array<secret_rule>({
      {"parameter named like a secret",
       concat({"(?i)", name, R"((?:\]|%5D)?=([^\x00-\x20&;"'<=\x7f-\xff][^\x00-\x20&;"<]{2,}))"})},
      {"parameter named like a secret", concat({"(?i)", name, R"(="([^"\x00-\x1f]{3,}))"})},
      {"parameter named like a secret", concat({"(?i)", name, R"(='([^'\x00-\x1f]{3,}))"})},
      {"line named like a secret", concat({"(?im)^", name, R"(: ?([!-~]{3,})\r?$)"})},
      {"JSON member named like a secret", concat({"(?i)", name, R"("\s*:\s*(\d{4,}))"})},
      {"JSON member named like a secret",
       concat({"(?i)", name, R"(\\"\s*:\s*\\"([^"\\\x00-\x1f]+))"})},
      {"JSON member named like a secret",
       concat({"(?i)", name, R"("\s*:\s*"((?:[^"\\\x00-\x1f]|\\.)+))"})},
      {"XML element named like a secret",
       concat({R"((?i)<[\w:]*)", name,
               R"((?: [^<>]*[^<>/])?>(?:<!\[CDATA\[)?([^<\s][^<\x00-\x1f]*))"})},
      {"form field named like a secret",
       concat({R"((?i)form-data; name="\w*)", name, R"("\r\n\r\n([^\r]+))"})},
      {"password in a URL", R"([a-z]://[\w.%+-]*:([\w.%+~!$*=-]+)@\w)"},
      {"value named token", R"((?i)\btoken(?:=|"\s*:\s*")([\w%+/=.~-]{8,}))", severity::medium},
  });
  // The last forms are paths, as in the variable PWD of a shell.
  static const byte_pattern placeholder(
      R"((?i)^(?:\*+|x+|null|none|true|false|yes|undefined|\$?\{.*\}|(?:/[a-z.]+)+|/(?:home|opt|root|srv|tmp|usr|var)/.*)$)");
  // In pages and scripts such names are mostly labels, examples and variables.
  static const byte_pattern page(R"((?im)^content-type: *(?:text/html|[\w/-]*javascript))");
  const severity max_level =
      bytes.starts_with("HTTP/") && page.occurs_in(bytes) ? severity::medium : severity::high;
  for (const secret_rule& rule : rules) {
    rule.pattern.for_each(bytes, [&](std::string_view value) {
      if (placeholder.occurs_in(value)) return;
      visit({rule.field, value,
             is_label_or_count(bytes, value) ? severity::medium : std::min(rule.level, max_level)});
    });
  }
}

void find_in_commands(const byte_run& run, const byte_run* peer, const exposure_visitor& visit) {
  static const byte_pattern login(R"((?im)(?:\APASS|^USER|^NICK) \S+\r?$)");
  static const byte_pattern pass(R"((?im)^PASS ([^\r\n]+))");
  static const byte_pattern anonymous(R"((?i)USER (?:anonymous|ftp)\r?\nPASS $)");
  const std::string_view bytes = run.bytes;
  pass.for_each(login.occurs_in(bytes) ? bytes : "", [&](std::string_view value) {
    if (anonymous.occurs_in(bytes.substr(0, run.offset_of(value))))
      return visit({"argument of PASS in an anonymous login", value, severity::low});
    visit({"argument of PASS", value});
  });
  // FTP, POP3 and SMTP have the same command, with the name of a mechanism.
  static const byte_pattern inline_auth(R"((?i)^AUTH ([ -~]+)\r?\n)");
  static const byte_pattern mechanism(
      R"((?i)^(?:TLS|SSL|PLAIN|LOGIN|GSSAPI|NTLM|KERBEROS\w*|S?CRAM|DIGEST|X?OAUTH\w+|EXTERNAL|ANONYMOUS)\b)");
  static const byte_pattern reply(
      R"((?i)^(?:ok|success(?:ful)?|fail(?:ed|ure)?|error|denied|required)$)");
  static const byte_pattern redis_reply(R"(^(?:-NOAUTH|-WRONGPASS|\+PONG))");
  static const byte_pattern later_auth(R"((?im)^AUTH ([ -~]+)\r?\n)");
  const bool is_redis = peer != nullptr && redis_reply.occurs_in(peer->bytes);
  (is_redis ? later_auth : inline_auth).for_each(bytes, [&](std::string_view value) {
    if (!mechanism.occurs_in(value) && !reply.occurs_in(value)) visit({"argument of AUTH", value});
  });
}

/// Takes parts from the front of some bytes. Behind their end, all parts are empty.
struct login_reader {
  std::string_view rest;

  std::string_view take(std::size_t size) {
    const std::string_view part = rest.substr(0, size);
    rest.remove_prefix(part.size());
    return part;
  }
  std::string_view take_counted(std::size_t width) {
    return take(number_at(take(width), 0, width));
  }
  void skip_mqtt_properties() {
    std::size_t size = 0;
    for (std::size_t shift = 0, byte = 0x80; shift < 28 && byte >= 0x80; shift += 7) {
      byte = number_at(take(1), 0);
      size |= (byte & 0x7fU) << shift;
    }
    take(size);
  }
  std::string_view take_ber_value() {
    if (rest.empty()) return rest;
    const parser::ber_head head = parser::read_ber_head(as_bytes(rest), 0, rest.size());
    take(head.problem.empty() ? head.value_begin : rest.size());
    return take(head.value_size);
  }
};

// From the protocol level of CONNECT on: MQTT 3.1.1 and 5.0, section 3.1.
std::string_view mqtt_password(login_reader reader) {
  const bool has_properties = reader.take(1) == "\x05";
  const std::size_t flags = number_at(reader.take(3), 0);
  if (has_properties) reader.skip_mqtt_properties();
  reader.take_counted(2);      // client identifier
  if ((flags & 0x04U) != 0) {  // will
    if (has_properties) reader.skip_mqtt_properties();
    reader.take_counted(2);
    reader.take_counted(2);
  }
  if ((flags & 0x80U) != 0) reader.take_counted(2);  // user name
  return (flags & 0x40U) != 0 ? reader.take_counted(2) : "";
}

// From the name of a BindRequest on: RFC 4511, section 4.2.
std::string_view ldap_password(login_reader reader) {
  reader.take_ber_value();
  return reader.rest.starts_with('\x80') ? reader.take_ber_value() : "";
}

std::string_view snmp_community(login_reader reader) {
  const std::string_view community = reader.take_ber_value();
  return (number_at(reader.rest, 0) & 0xf0U) == 0xa0 ? community : "";
}

// From the list of methods on: RFC 1928 and RFC 1929.
std::string_view socks_password(login_reader reader) {
  if (reader.take_counted(1).find('\x02') == std::string_view::npos || reader.take(1) != "\x01")
    return {};
  reader.take_counted(1);
  const std::string_view password = reader.take_counted(1);
  return std::ranges::all_of(password, is_printable) ? password : "";
}

void find_in_binary_logins(const byte_run& run, const exposure_visitor& visit) {
  struct binary_login {
    secret_rule start;
    std::string_view (*read)(login_reader);
  };
  static const std::string length = R"((?:[\x00-\x7f]|\x81.|\x82..|\x84....))";
  static const auto logins = std::to_array<binary_login>({
      {{"password of MQTT CONNECT", R"(\x10.{1,4}\x00(?:\x04MQTT|\x06MQIsdp)(.))"}, mqtt_password},
      {{"password of an LDAP simple bind",
        concat({R"(\x02(?:\x01.|\x02..)\x60)", length, R"(\x02\x01[\x02\x03](\x04))"})},
       ldap_password},
      {{"community of SNMP", concat({R"(^\x30)", length, R"(\x02\x01[\x00\x01](\x04))"})},
       snmp_community},
      {{"password of SOCKS 5", R"(^\x05([\x01-\x04])[\x00-\x03]{1,4}\x01[\x01-\x40][!-~])"},
       socks_password},
  });
  for (const binary_login& login : logins) {
    login.start.pattern.for_each(run.bytes, [&](std::string_view first) {
      const std::string_view value =
          login.read({std::string_view(run.bytes).substr(run.offset_of(first))});
      if (!value.empty()) visit({login.start.field, value});
    });
  }
}

void find_prompted(const byte_run& run, const byte_run& peer, const exposure_visitor& visit) {
  static const byte_pattern cleartext_request(R"(^N{0,2}R\x00\x00\x00\x08\x00\x00\x00\x03)");
  static const byte_pattern password_message(R"(\x00\x00p\x00\x00..([^\x00]+))");
  if (cleartext_request.occurs_in(peer.bytes))
    password_message.for_each(run.bytes, [&](std::string_view value) {
      visit({"PasswordMessage of PostgreSQL", value});
    });
  // A terminal's prompt is the last text before the user types, perhaps between commands of Telnet.
  static const byte_pattern prompt(
      R"([Pp]assword(?: for [\w.@-]+)?(: ?(?:\xff[\xfb-\xfe].|\xff\xf9)*))");
  static const byte_pattern typed(
      R"(^(?:\xff[\xfb-\xfe].|\xff\xfa[^\xff]*\xff\xf0)*([^\r\n\x00\xff]+))");
  prompt.for_each(peer.bytes, [&](std::string_view end) {
    const std::size_t index = peer.index_of(end.substr(end.size() - 1));
    const message* const question = peer.messages[index];
    const auto next = std::ranges::upper_bound(run.messages, question);
    if (next == run.messages.end() ||
        peer.offset_of(end) + end.size() != peer.starts[index] + question->size)
      return;
    const std::size_t offset = run.starts[static_cast<std::size_t>(next - run.messages.begin())];
    typed.for_each(std::string_view(run.bytes).substr(offset, 256), [&](std::string_view value) {
      visit({"response to a password prompt", value});
    });
  });
}

bool has_luhn_digit(std::string_view number) {
  int sum = 0;
  bool doubles = false;
  for (auto digit = number.rbegin(); digit != number.rend(); ++digit) {
    if (!tables::is_digit(*digit)) continue;
    const int value = (*digit - '0') * (doubles ? 2 : 1);
    sum += value / 10 + value % 10;
    doubles = !doubles;
  }
  return sum % 10 == 0;
}

}  // namespace

void find_secrets(const byte_run& run, const byte_run* peer, const exposure_visitor& visit) {
  find_in_logins(run.bytes, visit);
  find_named_values(run.bytes, visit);
  find_in_commands(run, peer, visit);
  find_in_binary_logins(run, visit);
  if (peer != nullptr) find_prompted(run, *peer, visit);
}

void find_personal_data(std::string_view bytes, const exposure_visitor& visit) {
  const auto before = [&](std::string_view value) {
    const auto offset = static_cast<std::size_t>(value.data() - bytes.data());
    return bytes.substr(0, offset).substr(offset - std::min<std::size_t>(offset, 40));
  };
  static const byte_pattern mail(
      R"((\w[\w.+-]+(?:@|%40)(?:(?:[a-z\d-]{2,}\.)+(?:com|edu|gov|net|org)|(?:[a-zA-Z][a-zA-Z\d-]{2,}\.)+[a-z]{2,12})(?:\.[a-z]{2})?)\b)");
  static const byte_pattern other_address(
      R"((?i)(?:sips?:|://|(?:-id|references|in-reply-to): *)\S*$)");
  mail.for_each(bytes, [&](std::string_view value) {
    if (!other_address.occurs_in(before(value))) visit({"mail address", value, severity::medium});
  });
  static const byte_pattern card(
      R"((?:^|[^\w.-])((?:4\d|5[1-5]|2[2-7]|35|6[025])\d\d(?:[ +-]?\d{4}){3}|3[47]\d\d[ +-]?\d{6}[ +-]?\d{5})(?:$|[^\w-]))");
  static const byte_pattern card_name(R"((?i)card|\bpan\b|\bcc|visa|amex|credit)");
  card.for_each(bytes, [&](std::string_view value) {
    if (!has_luhn_digit(value)) return;
    if (card_name.occurs_in(before(value))) return visit({"card number", value});
    visit({"number with the form of a card number", value, severity::low});  // as one in ten has
  });
  static const byte_pattern nmea(R"(,([0-8]\d[0-5]\d\.\d+,[NS],[01]\d\d[0-5]\d\.\d+,[EW]))");
  static const byte_pattern degrees(
      R"((?i)\b(?:lat|latitude|lon|lng|longitude)["]? ?[=:>] ?"?(-?1?\d?\d\.\d{3,}))");
  for (const byte_pattern* position : {&nmea, &degrees})
    position->for_each(
        bytes, [&](std::string_view value) { visit({"position", value, severity::medium}); });
}

}  // namespace troupe::assessment
