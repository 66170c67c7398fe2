#include "runtime/apps/detection/past_cipher.hpp"

#include <openssl/evp.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>

#include "actors/apps/detection/past_rows.hpp"

namespace troupe::detection {
namespace {

constexpr std::string_view cipher_version = "v1-";
constexpr std::size_t aes_block_bytes = 16;

enum class aes_direction : std::uint8_t { decrypt = 0, encrypt = 1 };  // as OpenSSL numbers them

// With padding, OpenSSL would hold the block back. It asks for room for one more.
std::string apply_aes(aes_direction direction, const std::string& key, byte_view block) {
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  std::array<std::uint8_t, 2 * aes_block_bytes> out{};
  const auto block_size = static_cast<int>(block.size());
  int size = 0;
  if (!context ||
      EVP_CipherInit_ex(context.get(), EVP_aes_256_ecb(), nullptr, as_bytes(key).data(), nullptr,
                        static_cast<int>(direction)) != 1 ||
      EVP_CIPHER_CTX_set_padding(context.get(), 0) != 1 ||
      EVP_CipherUpdate(context.get(), out.data(), &size, block.data(), block_size) != 1 ||
      size != block_size)
    throw std::runtime_error("OpenSSL cannot compute AES-256 for privacy.pseudonym_key_file");
  return std::string(as_text(std::span(out).first(aes_block_bytes)));
}

}  // namespace

past_cipher::past_cipher(address_pseudonyms pseudonyms)
    : pseudonyms_(std::move(pseudonyms)), key_(pseudonyms_.derive_key("detection_past 1")) {}

std::string past_cipher::encrypt_host(const std::string& text) const {
  const std::optional<address> host = address::parse(text);
  const std::string block = host ? apply_aes(aes_direction::encrypt, key_, host->bytes) : "";
  return concat({cipher_version, to_hex(block), "/", pseudonyms_.apply(text)});
}

// Under another key the block gives some address too, but not one with this pseudonym.
std::string past_cipher::decrypt_host(const std::string& stored) const {
  if (!stored.starts_with(cipher_version)) return stored;
  std::size_t error_offset = 0;
  const std::optional<std::string> block =
      from_hex(stored.substr(cipher_version.size(), 2 * aes_block_bytes), error_offset);
  if (!block || block->size() != aes_block_bytes) return stored;
  const std::string bytes = apply_aes(aes_direction::decrypt, key_, as_bytes(*block));
  const std::string text = address::from_bytes(as_bytes(bytes)).text();
  return stored.ends_with(concat({"/", pseudonyms_.apply(text)})) ? text : stored;
}

// The pseudonym stays if the address would read as another in its place, as before ".in-addr.arpa".
std::string past_cipher::with_address(std::string facts, const std::string& host) const {
  const std::string pseudonym = pseudonyms_.apply(host);
  if (pseudonym == host) return facts;
  std::string out = facts;
  for (std::size_t offset = out.find(pseudonym); offset != std::string::npos;
       offset = out.find(pseudonym, offset + host.size()))
    out.replace(offset, pseudonym.size(), host);
  if (out != facts && pseudonyms_.apply(out) == pseudonyms_.apply(facts)) return out;
  return facts;
}

// Only a sign has texts. It gets a new name, because the hash of its plain content would confirm a guess.
past_row past_cipher::encrypt(past_row row) const {
  if (!pseudonyms_.is_enabled()) return row;
  row.host = encrypt_host(row.host);
  if (!row.peer.empty()) row.peer = encrypt_host(row.peer);
  if (!is_sign_row(row)) return row;
  row.facts = pseudonyms_.apply(row.facts);
  row.service = sign_name(row);
  return row;
}

past_row past_cipher::decrypt(past_row row) const {
  if (!pseudonyms_.is_enabled()) return row;
  for (std::string* host : {&row.host, &row.peer}) {
    *host = decrypt_host(*host);
    if (is_sign_row(row)) row.facts = with_address(std::move(row.facts), *host);
  }
  return row;
}

}  // namespace troupe::detection
