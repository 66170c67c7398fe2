#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/options.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/privacy.hpp>
#include <troupe/pseudonyms.hpp>

#include <nlohmann/json.hpp>

#include <span>

#include "actors/modules/privacy/subject.hpp"

namespace troupe::privacy {

using json = nlohmann::ordered_json;
using store::sql_connection;

/// The users and details of audit records. The store writes it, if it is there.
inline constexpr const char* audit_texts_table = "privacy_audit_texts";

/// Within this module an error is thrown, like those of the store's connections.
inline void throw_if(const error& problem) {
  if (problem) throw store::sql_error(problem.code, problem.text);
}
template <class T>
T value_of(result<T> outcome) {
  if (!outcome) throw_if(outcome.error());
  return *std::move(outcome);
}

/// ASCII, whatever the strings hold.
[[nodiscard]] inline std::string json_text(const json& value, int indent = -1) {
  return value.dump(indent, ' ', true, json::error_handler_t::replace);
}

/// What the modules of a program have declared, under its settings.
class catalog {
 public:
  /// Throws `sql_error` with `bad_config` if the keys `privacy.*` cannot be used. The modules must outlive it.
  catalog(options settings, std::span<const module_declaration* const> modules,
          bool is_simulated = false, std::function<void(const std::string&)> warn_of_key = {});

  [[nodiscard]] const options& settings() const noexcept { return settings_; }
  [[nodiscard]] const address_pseudonyms& pseudonyms() const noexcept { return pseudonyms_; }
  [[nodiscard]] const std::vector<const data_declaration*>& all() const noexcept { return all_; }
  /// Returns null if nothing is declared under this name.
  [[nodiscard]] const data_declaration* find(const std::string& name) const;
  /// The tables of modules that have no declaration.
  [[nodiscard]] const std::vector<std::string>& undeclared() const noexcept { return undeclared_; }

  /// 0 if its rows do not expire.
  [[nodiscard]] duration retention(const data_declaration& table) const;
  [[nodiscard]] std::string kept_text(const data_declaration& data) const;
  [[nodiscard]] subject_matcher matcher(const std::string& subject,
                                        std::int64_t erasure = 0) const {
    return subject_matcher(subject, pseudonyms_.apply(subject), erasure,
                           std::bind_front(&address_pseudonyms::apply, pseudonyms_));
  }

  [[nodiscard]] std::vector<std::string> cache_files() const;
  /// Empties a cache outside of the process. Returns whether the settings have it, which those of a simulation do not.
  [[nodiscard]] result<bool> clear(const data_declaration& cache) const;

 private:
  options settings_;
  bool is_simulated_;
  address_pseudonyms pseudonyms_;
  std::vector<const data_declaration*> all_;
  std::vector<std::string> undeclared_;
};

}  // namespace troupe::privacy
