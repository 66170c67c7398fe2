#pragma once

#include <troupe/result.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::alerts {

using field_map = std::map<std::string, std::string>;

/// Sorts the entries "NAME.FIELD" of the setting `key` by their names.
[[nodiscard]] result<std::map<std::string, field_map>> fields_by_name(std::string_view key,
                                                                      const field_map& entries);

/// Reads the fields of one rule or channel, and keeps the first problem. After a problem its functions
/// return their fallbacks, so a caller reads all fields and then asks `finish`.
class field_reader {
 public:
  /// `path` is "alerts.rules.NAME".
  field_reader(std::string path, field_map fields)
      : path_(std::move(path)), fields_(std::move(fields)) {}

  [[nodiscard]] bool has(const std::string& field) const { return fields_.contains(field); }
  void require(const std::string& field);
  [[nodiscard]] std::string text(const std::string& field, std::string_view fallback = {});
  /// Up to 32 texts with commas between them.
  [[nodiscard]] std::vector<std::string> list(const std::string& field);
  [[nodiscard]] double number(const std::string& field, double fallback, double min, double max);
  [[nodiscard]] duration time(const std::string& field, duration fallback, duration min,
                              duration max);
  /// Returns the index of the word.
  [[nodiscard]] std::size_t choice(const std::string& field,
                                   const std::vector<std::string_view>& words,
                                   std::size_t fallback);
  [[nodiscard]] bool flag(const std::string& field, bool fallback) {
    return choice(field, {"false", "true"}, fallback ? 1 : 0) == 1;
  }
  /// The same for the values of an enumeration.
  template <class Values>
  [[nodiscard]] auto named(const std::string& field, const Values& values,
                           typename Values::value_type fallback) {
    std::vector<std::string_view> words;
    words.reserve(values.size());
    for (const auto value : values) words.push_back(to_string(value));
    return values.at(choice(field, words, static_cast<std::size_t>(fallback)));
  }

  void reject(std::string_view field, std::string_view reason);
  /// Returns `bad_config` for the first problem. A field that nobody has read is one.
  [[nodiscard]] error finish() const;

 private:
  std::string path_;
  field_map fields_;
  std::set<std::string> known_;
  std::string problem_;
};

}  // namespace troupe::alerts
