#include "runtime/modules/privacy/erasure_marks.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <unordered_map>
#include <unordered_set>

#include "runtime/modules/privacy/cells.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"

namespace troupe::privacy {
namespace {

constexpr std::size_t max_name_bytes = 256;

bool is_capital(char letter) { return letter >= 'A' && letter <= 'Z'; }

// What is hashed: the kind, and the subject in the one form that all of its spellings have.
std::string guess_of(subject_kind kind, std::string_view subject) {
  std::string guess(1, std::string_view("nap").at(static_cast<std::size_t>(kind)));
  for (const char letter : subject) {
    const bool is_folded = kind != subject_kind::address && is_capital(letter);
    guess.push_back(is_folded ? static_cast<char>(letter | ' ') : letter);
  }
  return guess;
}

// The 1 is the version of the format.
std::string digest_of(const std::string& salt, const std::string& guess) {
  return http::sha256_hex(concat({"troupe erasure 1:", salt, ":", guess}));
}

// A bit for each byte of the name, four in a digit, under a second hash of the name.
std::string masked_capitals(const std::string& salt, const std::string& name) {
  std::string digits = digest_of(salt, "c" + guess_of(subject_kind::name, name));
  for (std::size_t index = 0; index < std::min(name.size(), max_name_bytes); ++index) {
    const auto digit = static_cast<unsigned>(hex_digit_value(digits[index / 4]));
    if (is_capital(name[index])) digits[index / 4] = hex_letters[digit ^ (1U << (index % 4))];
  }
  return digits;
}

// Texts have a name in any case, but the users Ann and ann are two.
std::string spelling_of(const erasure_mark& mark, std::string name) {
  const std::string mask = masked_capitals(mark.salt, name);
  for (std::size_t index = 0; index < name.size(); ++index) {
    const auto bits = static_cast<unsigned>(hex_digit_value(mask.at(index / 4))) ^
                      static_cast<unsigned>(hex_digit_value(mark.capitals.at(index / 4)));
    if ((bits & (1U << (index % 4))) != 0) name[index] = static_cast<char>(name[index] ^ ' ');
  }
  return name;
}

/// Hashes what values name, and notes which marks fit.
class mark_search {
 public:
  mark_search(const address_pseudonyms& pseudonyms, const std::vector<erasure_mark>& marks)
      : pseudonyms_(pseudonyms), marks_(marks), subjects_(marks.size()) {
    const std::string own_key = pseudonyms.is_enabled() ? key_fingerprint(pseudonyms) : "none";
    for (std::size_t index = 0; index < marks.size(); ++index) {
      const erasure_mark& mark = marks[index];
      salts_.insert(mark.salt);
      open_.emplace(mark.digest, index);
      uses_key_ = uses_key_ || mark.fingerprint == own_key;
      if (pseudonyms.is_enabled() && mark.name_bytes == 0 && mark.address_bytes == 0)
        resolves_pseudonyms_ = true;
      if (mark.name_bytes > 0) sizes_.names.insert(static_cast<std::size_t>(mark.name_bytes));
      if (mark.address_bytes > 0 && (mark.fingerprint.empty() || mark.fingerprint == own_key))
        sizes_.addresses.insert(static_cast<std::size_t>(mark.address_bytes));
    }
  }

  void search(data_form form, const std::string& value) {
    if (open_.empty()) return;
    const candidate_visitor visit = std::bind_front(&mark_search::try_candidate, this);
    if (resolves_pseudonyms_) {
      for (const mention& found : find_addresses(value))
        visit(subject_kind::pseudonym, pseudonyms_.apply(address_text(found.address)));
    }
    if (form == data_form::bytes) return visit_candidates_in_bytes(value, sizes_, visit);
    visit_candidates(value, sizes_, visit);
    if (form != data_form::json || value.find('\\') == std::string::npos) return;
    for (const std::string& text : strings_in_json(value)) visit_candidates(text, sizes_, visit);
  }

  [[nodiscard]] const std::vector<std::string>& subjects() const noexcept { return subjects_; }

 private:
  void try_candidate(subject_kind kind, std::string_view candidate) {
    constexpr std::size_t max_remembered = 200'000;
    const std::string guess = guess_of(kind, candidate);
    if (tried_.size() >= max_remembered) tried_.clear();
    if (!tried_.insert(guess).second) return;
    if (kind != subject_kind::address) return match(guess, kind, guess.substr(1));
    const std::string address = address_text(std::string(candidate));
    match(guess, kind, address);
    if (uses_key_)
      match(guess_of(subject_kind::pseudonym, pseudonyms_.apply(address)), kind, address);
  }

  // The mark of an address stays open when its pseudonym is found, since the address covers more.
  void match(const std::string& guess, subject_kind kind, const std::string& subject) {
    for (const std::string& salt : salts_) {
      auto [entry, end] = open_.equal_range(digest_of(salt, guess));
      while (entry != end) {
        const erasure_mark& mark = marks_[entry->second];
        const bool is_address = mark.address_bytes > 0;
        const bool is_final = is_address == (kind == subject_kind::address);
        if (is_final || is_address)
          subjects_[entry->second] =
              kind == subject_kind::name ? spelling_of(mark, subject) : subject;
        entry = is_final ? open_.erase(entry) : std::next(entry);
      }
    }
  }

  const address_pseudonyms& pseudonyms_;
  const std::vector<erasure_mark>& marks_;
  std::vector<std::string> subjects_;
  std::set<std::string> salts_;
  subject_sizes sizes_;
  bool uses_key_ = false;
  // A pseudonym was erased, and the backup may have only its real address.
  bool resolves_pseudonyms_ = false;
  std::unordered_multimap<std::string, std::size_t> open_;  // the indices of marks, by digest
  std::unordered_set<std::string> tried_;
};

/// See `erased_subjects::occur_in`.
struct mark_lookup {
  address_pseudonyms pseudonyms;
  std::set<std::string> salts = {};
  subject_sizes sizes = {};
  std::unordered_map<std::string, erased_subjects::time> times = {};  // the latest, by digest

  bool operator()(std::string_view text, erased_subjects::time written) const {
    bool is_erased = false;
    const auto check = [&](subject_kind kind, std::string_view candidate) {
      for (const std::string& salt : salts) {
        const auto found = times.find(digest_of(salt, guess_of(kind, candidate)));
        is_erased |= found != times.end() && written <= found->second;
      }
    };
    visit_candidates(text, sizes, [&](subject_kind kind, std::string_view candidate) {
      check(kind, candidate);
      if (kind == subject_kind::address && pseudonyms.is_enabled())
        check(subject_kind::pseudonym, pseudonyms.apply(address_text(std::string(candidate))));
    });
    return is_erased;
  }
};

}  // namespace

erased_subjects subjects_of_marks(const std::vector<erasure_mark>& marks,
                                  const address_pseudonyms& pseudonyms) {
  mark_lookup lookup{pseudonyms};
  lookup.sizes.addresses = {4, 16};
  erased_subjects subjects;
  for (const erasure_mark& mark : marks) {
    const erased_subjects::time time{std::chrono::milliseconds(mark.time_ms)};
    subjects.latest = std::max(subjects.latest, time);
    erased_subjects::time& known = lookup.times[mark.digest];
    known = std::max(known, time);
    lookup.salts.insert(mark.salt);
    if (mark.name_bytes > 0) lookup.sizes.names.insert(static_cast<std::size_t>(mark.name_bytes));
  }
  subjects.occur_in = std::move(lookup);
  return subjects;
}

// The first mark takes the random id of its audit record as the salt.
void leave_mark(sql_connection& connection, const catalog& data, const std::string& subject,
                std::int64_t erasure) {
  const store::sql_rows start = connection.execute(R"(
      SELECT troupe_now(), coalesce((SELECT salt FROM privacy_erasures ORDER BY erasure DESC LIMIT 1), id)
      FROM troupe_audit WHERE sequence = $1)",
                                                   {erasure});
  const subject_matcher matcher = data.matcher(subject);
  erasure_mark mark{.erasure = erasure,
                    .time_ms = std::stoll(start.at(0).at(0)),
                    .salt = start[0].at(1),
                    .address_bytes = std::ssize(matcher.address_bytes())};
  if (!matcher.is_address()) {
    mark.digest = digest_of(mark.salt, guess_of(subject_kind::name, subject));
    mark.name_bytes = std::ssize(subject);
    mark.capitals = masked_capitals(mark.salt, subject);
  } else if (mark.address_bytes > 0 && !data.pseudonyms().is_enabled()) {
    mark.digest = digest_of(mark.salt, guess_of(subject_kind::address, matcher.address_bytes()));
  } else {
    mark.digest =
        digest_of(mark.salt, guess_of(subject_kind::pseudonym, data.pseudonyms().apply(subject)));
    if (mark.address_bytes > 0) mark.fingerprint = key_fingerprint(data.pseudonyms());
  }
  write_mark(connection, mark);
}

void write_mark(sql_connection& connection, const erasure_mark& mark) {
  connection.execute("DELETE FROM privacy_erasures WHERE erasure = $1", {mark.erasure});
  connection.execute("INSERT INTO privacy_erasures VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
                     {mark.erasure, mark.time_ms, mark.salt, mark.digest, mark.name_bytes,
                      mark.address_bytes, mark.capitals, mark.fingerprint, mark.is_complete});
}

std::vector<std::string> find_marked_subjects(
    sql_connection& connection, const catalog& data, const std::vector<erasure_mark>& marks,
    const std::function<void(const std::string& table)>& progress) {
  mark_search search(data.pseudonyms(), marks);
  for (const data_declaration* table : data.all()) {
    const auto search_packed = [&](const packed_record& record) {
      for (const packed_record::value& value : record.values)
        search.search(value.form, value.content);
      progress(table->name);
    };
    if (table->read_packed) table->read_packed(connection, search_packed);
    if (table->columns.empty()) continue;
    const std::string columns =
        join(table->columns, ", ", [](const personal_column& each) { return each.name; });
    connection.for_each_row(concat({"SELECT ", columns, " FROM ", table->name}), {},
                            [&](const std::vector<std::string>& row) {
                              for (std::size_t index = 0; index < row.size(); ++index)
                                search.search(table->columns[index].form, row[index]);
                              progress(table->name);
                            });
  }
  return search.subjects();
}

}  // namespace troupe::privacy
