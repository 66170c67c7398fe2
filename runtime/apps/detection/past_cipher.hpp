#pragma once

#include <troupe/pseudonyms.hpp>

#include "actors/apps/detection/network/network_past.hpp"

namespace troupe::detection {

/// Hides the addresses of stored rows under the key of pseudonyms. Without a key it changes nothing. Thread-safe.
///
/// A host or peer becomes "v1-CIPHERTEXT/PSEUDONYM". `troupe privacy` finds the row by the pseudonym, and a restart
/// gets the address from the ciphertext: its 16 bytes as one block of AES-256. That is deterministic, as a primary key
/// must be, and so shows no more than the pseudonym does. Facts get only pseudonyms, because an erasure redacts them
/// and would leave a ciphertext behind.
class past_cipher {
 public:
  /// Matches the encrypted hosts of each version in SQL's LIKE, and no address.
  static constexpr const char* host_pattern = "v%";

  explicit past_cipher(address_pseudonyms pseudonyms);

  [[nodiscard]] const address_pseudonyms& pseudonyms() const { return pseudonyms_; }
  /// With a key, the host of the result matches `host_pattern`, also if the row is damaged.
  [[nodiscard]] past_row encrypt(past_row row) const;
  /// What is plain, damaged or under another key stays as it is. So does `service`, the stored name of a sign.
  [[nodiscard]] past_row decrypt(past_row row) const;

 private:
  [[nodiscard]] std::string encrypt_host(const std::string& text) const;
  [[nodiscard]] std::string decrypt_host(const std::string& stored) const;
  [[nodiscard]] std::string with_address(std::string facts, const std::string& host) const;

  address_pseudonyms pseudonyms_;
  std::string key_;
};

}  // namespace troupe::detection
