// Encrypts the rows of `detection_past` that were written without a key of pseudonyms, or by release 0.4.0. A step of
// SQL cannot do that, because it has no key. The functions block, and do nothing without a key.
#pragma once

#include <troupe/store.hpp>

#include <stop_token>

#include "runtime/apps/detection/past_cipher.hpp"

namespace troupe::detection {

/// `input` is a value of that column. Rows keep their time and format, and those of a later format stay as they are.
/// It works in short transactions, so that the next call goes on after an error, a crash or `stop`.
[[nodiscard]] error encrypt_plain_rows(const durable_store& database, const past_cipher& cipher,
                                       const std::string& input, const std::stop_token& stop = {});
/// The same for each input, also those that no node reads any more.
[[nodiscard]] error encrypt_all_plain_rows(const durable_store& database, const past_cipher& cipher,
                                           const std::stop_token& stop);

}  // namespace troupe::detection
