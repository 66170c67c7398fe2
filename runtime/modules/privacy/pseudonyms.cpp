#include <troupe/options.hpp>
#include <troupe/pseudonyms.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <openssl/hmac.h>

#include <array>
#include <stdexcept>

#include "actors/modules/privacy/addresses.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"

namespace troupe {
namespace {

std::string keyed_digest(const std::string& key, const std::string& message) {
  std::array<std::uint8_t, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_bytes(message).data(),
           message.size(), digest.data(), &size) == nullptr)
    throw std::runtime_error("OpenSSL cannot compute HMAC-SHA-256");
  return std::string(as_text(std::span(digest).first(size)));
}

}  // namespace

result<address_pseudonyms> address_pseudonyms::load(const options& settings) {
  return load(settings, {});
}

std::function<void(const std::string&)> key_warning_in(const logger& log) {
  return [log](const std::string& text) { log.warn("pseudonym_key_differs", {{"reason", text}}); };
}

result<address_pseudonyms> address_pseudonyms::load(const options& settings,
                                                    std::function<void(const std::string&)> warn) {
  address_pseudonyms out;
  out.warning_ = std::make_shared<warning>();
  out.warning_->report = std::move(warn);
  const std::string& file = settings.of<pseudonym_settings>().key_file;
  if (file.empty()) return out;
  const result<std::string> key = http::read_token(file, "privacy.pseudonym_key_file");
  if (!key) return error{errc::bad_config, key.error().text};
  out.key_ = *key;
  return out;
}

// The first 8 bytes of HMAC-SHA-256. The 1 is the version of the format.
std::string address_pseudonyms::apply(std::string_view text) const {
  if (!is_enabled()) return std::string(text);
  return replace_mentions(text, privacy::find_addresses(text), [&](const privacy::mention& found) {
    const std::string digest = keyed_digest(key_, concat({"troupe address 1:", found.address}));
    return concat({"ip-", to_hex(digest.substr(0, 8))});
  });
}

std::string address_pseudonyms::derive_key(std::string_view purpose) const {
  return is_enabled() ? keyed_digest(key_, concat({"troupe derived key 1:", purpose})) : "";
}

}  // namespace troupe
