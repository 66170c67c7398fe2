#pragma once

#include <troupe/personal_data.hpp>

#include <set>

#include "actors/modules/privacy/addresses.hpp"

namespace troupe::privacy {

/// Returns the usual spelling of an address, or the name. What looks like a mistyped address is rejected,
/// because an erasure would find nothing and seem to have worked.
[[nodiscard]] result<std::string> canonical_subject(std::string_view text);

[[nodiscard]] bool is_pseudonym(std::string_view text);
/// Whether the text has the pseudonym of any address.
[[nodiscard]] bool has_pseudonym(std::string_view text);

enum class subject_kind : std::uint8_t { name, address, pseudonym };
/// The sizes in bytes of the subjects that are looked for. An address has 4 or 16.
struct subject_sizes {
  std::set<std::size_t> names = {};
  std::set<std::size_t> addresses = {};
};
/// It gets an address as its bytes, and the others as they are spelt.
using candidate_visitor = std::function<void(subject_kind, std::string_view)>;

/// Visits each pseudonym, and each other subject of these sizes that a `subject_matcher` would find in the text.
void visit_candidates(std::string_view text, const subject_sizes& sizes,
                      const candidate_visitor& visit);
/// The same for `occurs_in_bytes`.
void visit_candidates_in_bytes(std::string_view bytes, const subject_sizes& sizes,
                               const candidate_visitor& visit);

/// Finds one address or name in texts and bytes.
class subject_matcher final : public data_subject {
 public:
  using pseudonym_function = std::function<std::string(const std::string& address)>;

  /// `text` is from `canonical_subject`, or empty for everyone. `pseudonym` is that of an address.
  /// With `pseudonym_of`, a subject that is a pseudonym is also found where a text has its real address.
  explicit subject_matcher(std::string text, std::string pseudonym = {}, std::int64_t erasure = 0,
                           pseudonym_function pseudonym_of = {});

  [[nodiscard]] const std::string& text() const noexcept override { return text_; }
  [[nodiscard]] const std::string& address_bytes() const noexcept override { return address_; }
  [[nodiscard]] bool occurs_in(std::string_view text) const override { return !find(text).empty(); }
  [[nodiscard]] bool occurs_in_bytes(std::string_view bytes) const override;
  [[nodiscard]] std::string redact(std::string_view text) const override;

  /// Also true for the pseudonym of an address.
  [[nodiscard]] bool is_address() const noexcept;
  /// A name such as 1 or 4.2. It occurs in no text, where it could be any count or port.
  [[nodiscard]] bool is_number() const noexcept;
  [[nodiscard]] const std::string& replacement() const noexcept { return replacement_; }
  /// For a value that is the name of a user as a whole.
  [[nodiscard]] bool is_user(std::string_view name) const {
    return is_address() ? occurs_in(name) : name == text_;
  }

 private:
  [[nodiscard]] std::vector<mention> find(std::string_view text) const;

  std::string text_;
  std::string address_;
  std::string word_;  // the name or the pseudonym; may be empty
  std::string replacement_;
  pseudonym_function pseudonym_of_;  // empty unless the subject is a pseudonym
};

}  // namespace troupe::privacy
