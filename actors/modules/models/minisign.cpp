#include "actors/modules/models/minisign.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <sodium.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <stdexcept>
#include <vector>

namespace troupe::models {
namespace {

constexpr std::string_view untrusted_prefix = "untrusted comment: ";
constexpr std::string_view trusted_prefix = "trusted comment: ";
constexpr std::string_view no_derivation{"\0\0", 2};

void use_sodium() {
  if (sodium_init() < 0) throw std::runtime_error("libsodium cannot start");
}

std::string to_base64(std::string_view bytes) {
  std::string text(sodium_base64_encoded_len(bytes.size(), sodium_base64_VARIANT_ORIGINAL), '\0');
  sodium_bin2base64(text.data(), text.size(), as_bytes(bytes).data(), bytes.size(),
                    sodium_base64_VARIANT_ORIGINAL);
  text.pop_back();
  return text;
}

/// Returns `nullopt` unless the text has exactly `size` bytes.
std::optional<std::string> from_base64(std::string_view text, std::size_t size) {
  std::vector<std::uint8_t> bytes(size);
  std::size_t found = 0;
  text = trimmed(text);
  if (text.empty() ||
      sodium_base642bin(bytes.data(), size, text.data(), text.size(), nullptr, &found, nullptr,
                        sodium_base64_VARIANT_ORIGINAL) != 0 ||
      found != size) {
    return std::nullopt;
  }
  return std::string(as_text(bytes));
}

/// Without empty lines at the end, and without the carriage returns and the mark that Windows adds.
std::vector<std::string_view> lines_of(std::string_view text) {
  std::vector<std::string_view> lines;
  text = tables::without_mark(text);
  if (text.size() > max_signature_bytes) return lines;
  while (!trimmed(text).empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    lines.push_back(line);
  }
  return lines;
}

template <std::size_t Size>
void take(std::string_view& bytes, std::array<std::uint8_t, Size>& target) {
  std::ranges::copy(as_bytes(bytes.substr(0, Size)), target.begin());
  bytes.remove_prefix(Size);
}

std::uint64_t little_endian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t index = bytes.size(); index-- > 0;) value = value << 8U | as_bytes(bytes)[index];
  return value;
}

template <std::size_t Size>
std::array<std::uint8_t, Size> blake2b(std::string_view bytes) {
  use_sodium();
  std::array<std::uint8_t, Size> hash{};
  crypto_generichash(hash.data(), Size, as_bytes(bytes).data(), bytes.size(), nullptr, 0);
  return hash;
}

bool is_signed(std::string_view bytes, const std::array<std::uint8_t, 64>& proof,
               const public_key& key) {
  use_sodium();
  return crypto_sign_verify_detached(proof.data(), as_bytes(bytes).data(), bytes.size(),
                                     key.bytes.data()) == 0;
}

// Bytes 6 to 53 of a secret key are the salt and the two limits of scrypt.
error decrypt(std::string& key, std::string_view password) {
  const std::uint64_t operations = little_endian(std::string_view(key).substr(38, 8));
  const std::uint64_t memory = little_endian(std::string_view(key).substr(46, 8));
  if (password.empty()) return {errc::bad_input, "the key is encrypted; add --password-file"};
  std::array<std::uint8_t, 104> stream{};
  use_sodium();
  if (operations > crypto_pwhash_scryptsalsa208sha256_OPSLIMIT_SENSITIVE ||
      memory > crypto_pwhash_scryptsalsa208sha256_MEMLIMIT_SENSITIVE ||
      crypto_pwhash_scryptsalsa208sha256(stream.data(), stream.size(), password.data(),
                                         password.size(), as_bytes(key).data() + 6, operations,
                                         memory) != 0) {
    return {errc::too_large, "the key needs more memory or time to decrypt than there is"};
  }
  for (std::size_t index = 0; index < stream.size(); ++index)
    key[54 + index] = static_cast<char>(as_bytes(key)[54 + index] ^ stream[index]);
  sodium_memzero(stream.data(), stream.size());
  return {};
}

}  // namespace

std::string key_id_of(const key_number& number) {
  std::string text = hex_number(little_endian(as_text(number)), 16);
  for (char& digit : text) digit = static_cast<char>(std::toupper(digit));
  return text;
}

result<public_key> public_key::parse(std::string_view text) {
  const auto lines = lines_of(text);
  const auto bytes =
      lines.empty() || lines.size() > 2 ? std::nullopt : from_base64(lines.back(), 42);
  if (!bytes || !bytes->starts_with("Ed"))
    return error{errc::bad_input, "this is no public key of minisign, which begins with RW"};
  std::string_view rest = std::string_view(*bytes).substr(2);
  public_key key;
  take(rest, key.number);
  take(rest, key.bytes);
  return key;
}

std::string public_key::line() const {
  return to_base64(concat({"Ed", as_text(number), as_text(bytes)}));
}

std::string public_key::file() const {
  return concat({untrusted_prefix, "minisign public key ", key_id_of(number), "\n", line(), "\n"});
}

result<signature> signature::parse(std::string_view text) {
  const error problem{errc::bad_input, "this is no signature of minisign, which has four lines"};
  const auto lines = lines_of(text);
  if (lines.size() != 4 || !lines[0].starts_with(untrusted_prefix) ||
      !lines[2].starts_with(trusted_prefix)) {
    return problem;
  }
  const auto first = from_base64(lines[1], 74);
  const auto second = from_base64(lines[3], 64);
  if (!first || !second || !(first->starts_with("ED") || first->starts_with("Ed"))) return problem;
  signature out{.is_of_hash = first->starts_with("ED"),
                .trusted_comment = std::string(lines[2].substr(trusted_prefix.size()))};
  std::string_view rest = std::string_view(*first).substr(2);
  take(rest, out.number);
  take(rest, out.of_file);
  std::ranges::copy(as_bytes(*second), out.of_comment.begin());
  return out;
}

std::string signature::file() const {
  return concat({untrusted_prefix, "signature of a model for Troupe\n",
                 to_base64(concat({is_of_hash ? "ED" : "Ed", as_text(number), as_text(of_file)})),
                 "\n", trusted_prefix, trusted_comment, "\n", to_base64(as_text(of_comment)),
                 "\n"});
}

bool signature::covers_comment(const public_key& key) const {
  return number == key.number &&
         is_signed(concat({as_text(of_file), trusted_comment}), of_comment, key);
}

bool signature::covers(std::string_view bytes, const public_key& key) const {
  return covers_comment(key) && (is_of_hash ? is_signed(as_text(blake2b<64>(bytes)), of_file, key)
                                            : is_signed(bytes, of_file, key));
}

secret_key::secret_key(const std::array<std::uint8_t, 40>& random) {
  use_sodium();
  std::copy_n(random.begin(), number_.size(), number_.begin());
  public_key unused;
  crypto_sign_seed_keypair(unused.bytes.data(), bytes_.data(), random.data() + number_.size());
}

secret_key::~secret_key() { sodium_memzero(bytes_.data(), bytes_.size()); }

std::array<std::uint8_t, 32> secret_key::checksum() const {
  return blake2b<32>(concat({"Ed", as_text(number_), as_text(bytes_)}));
}

result<secret_key> secret_key::parse(std::string_view text, std::string_view password) {
  const auto lines = lines_of(text);
  auto bytes = lines.size() == 2 ? from_base64(lines[1], 158) : std::nullopt;
  const bool is_encrypted = bytes && bytes->starts_with("EdScB2");
  if (!is_encrypted && !(bytes && bytes->starts_with(concat({"Ed", no_derivation, "B2"}))))
    return error{errc::bad_input, "this is no secret key of minisign; `models keygen` makes one"};
  if (auto problem = is_encrypted ? decrypt(*bytes, password) : error{}) return problem;
  std::string_view rest = std::string_view(*bytes).substr(54);
  secret_key key;
  take(rest, key.number_);
  take(rest, key.bytes_);
  // minisign leaves the checksum of a key without a password empty.
  const bool has_checksum = is_encrypted || rest != std::string(rest.size(), '\0');
  if (has_checksum && rest != as_text(key.checksum()))
    return error{errc::bad_input, is_encrypted ? "the password is wrong" : "the key is damaged"};
  return key;
}

std::string secret_key::file() const {
  return concat({untrusted_prefix, "minisign secret key without a password\n",
                 to_base64(concat({"Ed", no_derivation, "B2", std::string(48, '\0'),
                                   as_text(number_), as_text(bytes_), as_text(checksum())})),
                 "\n"});
}

public_key secret_key::public_part() const {
  public_key key{.number = number_};
  crypto_sign_ed25519_sk_to_pk(key.bytes.data(), bytes_.data());
  return key;
}

signature secret_key::sign(std::string_view bytes, std::string trusted_comment) const {
  signature out{.number = number_, .trusted_comment = std::move(trusted_comment)};
  const auto hash = blake2b<64>(bytes);
  crypto_sign_detached(out.of_file.data(), nullptr, hash.data(), hash.size(), bytes_.data());
  const std::string commented = concat({as_text(out.of_file), out.trusted_comment});
  crypto_sign_detached(out.of_comment.data(), nullptr, as_bytes(commented).data(), commented.size(),
                       bytes_.data());
  return out;
}

std::string sha256_of(std::string_view bytes) {
  std::array<std::uint8_t, crypto_hash_sha256_BYTES> hash{};
  crypto_hash_sha256(hash.data(), as_bytes(bytes).data(), bytes.size());
  return to_hex(hash);
}

}  // namespace troupe::models
