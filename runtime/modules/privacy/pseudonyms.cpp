#include <troupe/options.hpp>
#include <troupe/pseudonyms.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <openssl/hmac.h>

#include <array>
#include <stdexcept>

#include "actors/privacy/addresses.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"

namespace troupe {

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
    const std::string message = concat({"troupe address 1:", found.address});
    std::array<std::uint8_t, EVP_MAX_MD_SIZE> digest{};
    if (HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()), as_bytes(message).data(),
             message.size(), digest.data(), nullptr) == nullptr)
      throw std::runtime_error("OpenSSL cannot compute HMAC-SHA-256");
    return concat({"ip-", to_hex(std::span<const std::uint8_t>(digest).first(8))});
  });
}

}  // namespace troupe
