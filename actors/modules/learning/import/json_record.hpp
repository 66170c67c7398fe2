#pragma once

#include <nlohmann/json.hpp>

#include <functional>
#include <stdexcept>

#include "actors/modules/learning/finding.hpp"
#include "actors/modules/learning/import/file_notation.hpp"

namespace troupe::learning {

/// Rejects one record. It does not leave this folder.
struct record_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A view of a JSON value. A missing member is empty and gives defaults; one of the wrong type or out of
/// range throws a `record_error` that names it.
class json_record {
 public:
  json_record() = default;
  /// `notation` reads the dates and numbers in the value and in all of its parts.
  json_record(const nlohmann::json& value, std::string_view name, file_notation& notation)
      : value_(&value), name_(name), notation_(&notation) {}

  [[nodiscard]] explicit operator bool() const { return value_ != nullptr && !value_->is_null(); }
  [[nodiscard]] bool is_array() const { return *this && value_->is_array(); }
  [[nodiscard]] bool is_integer() const { return *this && value_->is_number_integer(); }
  [[nodiscard]] bool is_text() const { return *this && value_->is_string(); }
  [[nodiscard]] json_record operator[](const std::string& key) const;
  [[nodiscard]] json_record item(std::int64_t index) const;
  /// The items of an array, or the values of an object.
  [[nodiscard]] std::vector<json_record> items() const;
  /// The names of the members of an object.
  [[nodiscard]] std::vector<std::string_view> names() const;
  /// Returns this value, or the other if this is missing.
  [[nodiscard]] json_record operator|(const json_record& other) const {
    return *this ? *this : other;
  }

  [[nodiscard]] std::string text(std::string_view fallback = {}) const;
  [[nodiscard]] std::optional<double> number(double min, double max) const;
  [[nodiscard]] std::int64_t integer(std::int64_t min, std::int64_t max,
                                     std::int64_t fallback) const;
  [[nodiscard]] std::int64_t count() const { return integer(1, 1'000'000'000'000, 1); }
  [[nodiscard]] std::uint16_t port() const;
  /// Returns an IPv6 address in its short form, and any other text as it is.
  [[nodiscard]] std::string address() const;
  [[nodiscard]] severity level() const;
  /// Returns 0 if it is missing.
  [[nodiscard]] unix_seconds time() const;
  /// Reads the words with which tools grade their confidence. Other values say nothing.
  [[nodiscard]] std::optional<double> graded_confidence() const;

  [[noreturn]] void reject(std::string_view expected) const;

 private:
  [[nodiscard]] double seconds_of_number() const;

  const nlohmann::json* value_ = nullptr;
  std::string_view name_;
  file_notation* notation_ = nullptr;
};

/// Gets each record of a document: where it stands, and the function that reads it. That returns
/// `nullopt` for a record that is no finding.
using record_reader = std::function<std::optional<finding>()>;
using record_visitor = std::function<void(std::string_view position, const record_reader& read)>;

}  // namespace troupe::learning
