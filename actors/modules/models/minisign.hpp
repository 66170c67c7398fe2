#pragma once

#include <troupe/result.hpp>

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

// Ed25519 keys and signatures in the files of minisign (https://jedisct1.github.io/minisign/).

namespace troupe::models {

inline constexpr std::size_t max_signature_bytes = 10'000;

using key_number = std::array<std::uint8_t, 8>;

/// 16 hexadecimal digits, as minisign prints them.
[[nodiscard]] std::string key_id_of(const key_number& number);

struct public_key {
  key_number number = {};
  std::array<std::uint8_t, 32> bytes = {};

  /// Takes a .pub file, or its second line.
  [[nodiscard]] static result<public_key> parse(std::string_view text);
  /// That second line.
  [[nodiscard]] std::string line() const;
  [[nodiscard]] std::string file() const;

  friend bool operator==(const public_key&, const public_key&) = default;
};

struct signature {
  bool is_of_hash = true;  // It signs the BLAKE2b-512 of the file. Old ones sign the file itself.
  key_number number = {};
  std::array<std::uint8_t, 64> of_file = {};
  std::string trusted_comment = {};
  std::array<std::uint8_t, 64> of_comment = {};

  [[nodiscard]] static result<signature> parse(std::string_view text);
  [[nodiscard]] std::string file() const;

  [[nodiscard]] bool covers_comment(const public_key& key) const;
  [[nodiscard]] bool covers(std::string_view bytes, const public_key& key) const;
};

class secret_key {
 public:
  /// `random` are bytes that nobody can guess.
  explicit secret_key(const std::array<std::uint8_t, 40>& random);
  secret_key(const secret_key&) = default;
  secret_key& operator=(const secret_key&) = default;
  ~secret_key();

  /// An encrypted key needs its password, and up to 1 GiB of memory for some seconds.
  [[nodiscard]] static result<secret_key> parse(std::string_view text, std::string_view password);
  /// It is not encrypted.
  [[nodiscard]] std::string file() const;

  [[nodiscard]] public_key public_part() const;
  [[nodiscard]] signature sign(std::string_view bytes, std::string trusted_comment) const;

 private:
  secret_key() = default;
  [[nodiscard]] std::array<std::uint8_t, 32> checksum() const;

  key_number number_ = {};
  std::array<std::uint8_t, 64> bytes_ = {};
};

/// 64 hexadecimal digits.
[[nodiscard]] std::string sha256_of(std::string_view bytes);

}  // namespace troupe::models
