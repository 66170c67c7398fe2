#include "actors/apps/detection/packets/content_reader.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>

#include "actors/apps/detection/base/field_cursor.hpp"
#include "actors/apps/detection/base/web_facts.hpp"
#include "actors/apps/detection/packets/payload_facts.hpp"

namespace troupe::detection {
namespace {

/// Takes the content of a value in DER (X.690, 8.1).
std::string_view take_der_value(field_cursor& fields) {
  fields.take(1);
  const std::size_t length = fields.number(1);
  return fields.take(length < 0x80 ? length : fields.number(length - 0x80));
}

/// A name of DNS ends with the root or with a pointer.
void skip_name(field_cursor& fields) {
  std::size_t length = fields.number(1);
  for (; length > 0 && length < 0xc0; length = fields.number(1)) fields.take(length);
  if (length > 0) fields.take(1);
}

// RFC 5280, 4.1: version, serial number, algorithm, issuer, validity, subject.
bool is_own_issuer(std::string_view certificate) {
  field_cursor whole(certificate);
  field_cursor parts(take_der_value(whole));
  field_cursor fields(take_der_value(parts));
  if (fields.rest().starts_with('\xa0')) take_der_value(fields);
  take_der_value(fields);
  take_der_value(fields);
  const std::string_view issuer = take_der_value(fields);
  take_der_value(fields);
  return !issuer.empty() && take_der_value(fields) == issuer && !fields.is_cut();
}

// RFC 5246, 6.2.1 and 7.4.2. TLS 1.3 encrypts the certificate.
bool shows_self_signed(std::string_view segment) {
  constexpr std::size_t certificate_message = 11;
  for (field_cursor records(segment); records.take(3).starts_with("\x16\x03");) {
    for (field_cursor messages(records.counted(2)); !messages.rest().empty();) {
      const std::size_t type = messages.number(1);
      const std::string_view body = messages.counted(3);
      if (type == certificate_message)
        return is_own_issuer(field_cursor(field_cursor(body).counted(3)).counted(3));
    }
  }
  return false;
}

// A ClientHello that goes on in another segment, or that the capture has cut, may have a name.
bool lacks_server_name(std::string_view segment) {
  field_cursor record(segment);
  record.take(3);
  field_cursor message(record.counted(2));
  const bool is_hello = message.number(1) == 1;
  message.counted(3);
  return is_hello && !message.is_cut() && read_server_name(segment).empty();
}

std::string_view header_value(std::string_view head, std::string_view name) {
  for (std::size_t end = head.find('\n'); end != std::string_view::npos; end = head.find('\n')) {
    head.remove_prefix(end + 1);
    if (!equal_ignoring_case(head.substr(0, name.size()), name)) continue;
    return trimmed(head.substr(name.size(), head.find('\n') - name.size()));
  }
  return {};
}

/// Appends a DNS name without pointers. Returns false if the name or one of its labels is too long.
bool read_labels(field_cursor& fields, std::string& name) {
  for (std::string_view label = fields.counted(1); !label.empty(); label = fields.counted(1)) {
    if (label.size() > 63 || name.size() + label.size() >= 255) return false;
    name.append(name.empty() ? "" : ".").append(label);
  }
  return true;
}

}  // namespace

void content_reader::read_request(std::string_view payload, bool is_first) {
  if (is_first && payload.starts_with("\x16\x03")) {
    next_ = awaiting::certificate;
    facts_.add(fact::bare_address, lacks_server_name(payload));
  }
  if (!is_first && !is_http_) return;
  const std::string_view target = read_http_target(payload);
  if (target.empty()) return;
  const bool is_later = std::exchange(is_http_, true);
  next_ = awaiting::head;
  has_other_extension_ = has_other_extension(target);
  // One program sends all requests of a connection, so only a later POST can tell more.
  if (is_later && !payload.starts_with("POST ")) return;
  const std::size_t end = payload.find("\r\n\r\n");
  if (end == std::string_view::npos) return;
  const std::string_view head = payload.substr(0, end);
  facts_ |= facts_of_request(head.substr(0, head.find(' ')), header_value(head, "user-agent:"),
                             header_value(head, "referer:"));
}

void content_reader::read_response(std::string_view payload) {
  constexpr std::uint8_t max_handshake_segments = 3;
  if (next_ == awaiting::certificate) {
    facts_.add(fact::self_signed, shows_self_signed(payload));
    if (++handshake_segments_ == max_handshake_segments) next_ = awaiting::nothing;
  } else if (next_ == awaiting::head) {
    read_head(payload);
  } else if (next_ != awaiting::nothing) {
    read_body(payload);
  }
}

void content_reader::read_head(std::string_view response) {
  const std::size_t end =
      response.starts_with("HTTP/1.") ? response.find("\r\n\r\n") : std::string_view::npos;
  if (end == std::string_view::npos) return;
  next_ = awaiting::body;
  read_body(response.substr(end + 4));
}

// Programs have the file format of Windows or of Linux.
void content_reader::read_body(std::string_view body) {
  const auto is_hex = [](unsigned char letter) { return std::isxdigit(letter) != 0; };
  // The size of the first chunk comes before its data, and may have a segment of its own.
  const std::string_view rest(std::ranges::find_if_not(body, is_hex), body.end());
  if (rest.size() < body.size() && rest.starts_with("\r\n")) body = rest.substr(2);
  if (body.empty()) return;
  next_ = awaiting::nothing;
  if (!body.starts_with("MZ") && !body.starts_with("\177ELF")) return;
  facts_.add(fact::program_download);
  facts_.add(fact::disguised_program, has_other_extension_);
}

std::optional<dns_question> read_dns_answer(std::string_view message) {
  field_cursor fields(message);
  fields.take(2);
  const bool is_response = fields.number(2) >> 11U == 0x10;
  const std::size_t questions = fields.number(2);
  std::size_t answers = fields.number(2);
  fields.take(4);
  if (!is_response || questions != 1 || answers == 0) return std::nullopt;
  dns_question question;
  if (!read_labels(fields, question.name)) return std::nullopt;
  fields.take(4);
  for (; answers > 0 && !fields.is_cut(); --answers) {
    skip_name(fields);
    const std::size_t type = fields.number(2);
    fields.take(6);
    const std::string_view data = fields.counted(2);
    const bool is_address = (type == 1 && data.size() == 4) || (type == 28 && data.size() == 16);
    if (is_address && question.addresses.size() < dns_question::max_addresses)
      question.addresses.push_back(address::from_bytes(
          byte_view(reinterpret_cast<const std::uint8_t*>(data.data()), data.size())));
  }
  if (fields.is_cut()) question.uncaptured_bytes = 1;
  if (question.addresses.empty() && !fields.is_cut()) return std::nullopt;
  return question;
}

}  // namespace troupe::detection
