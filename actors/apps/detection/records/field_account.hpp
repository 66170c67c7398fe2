#pragma once

#include <set>
#include <tuple>

#include "actors/apps/detection/records/log_fields.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::detection {

/// The fields that vary among the records of an input, and the values that mean nothing to the readers.
class field_account {
 public:
  struct finding {
    std::string_view kind;
    std::string name;  // empty for all those past the limit of names

    friend bool operator<(const finding& left, const finding& right) {
      return std::tie(left.kind, left.name) < std::tie(right.kind, right.name);
    }
  };

  void add_record(const other_fields& others, std::uint64_t line) {
    ++records_;
    for (const other_fields::field& field : others.fields())
      left_.add(field.kind, field.name, field.value, line);
  }

  /// For an input that has ended.
  [[nodiscard]] std::vector<std::string> notes() const {
    std::vector<std::string> sentences{left_.describe(other_fields::unknown_marks),
                                       left_.describe(other_fields::unknown_names, records_)};
    std::erase(sentences, std::string());
    return sentences;
  }

  /// For an input that goes on. Returns what `notes` would name, unless an earlier call has returned it.
  [[nodiscard]] std::vector<finding> take_new_findings() {
    std::vector<finding> findings;
    for (const ingest::left_part& part : left_.parts())
      if ((part.kind == other_fields::unknown_marks || part.varies(records_)) &&
          reported_.insert({part.kind, part.name}).second)
        findings.push_back({part.kind, part.name});
    return findings;
  }

 private:
  ingest::leftovers left_;
  std::uint64_t records_ = 0;
  std::set<finding> reported_;
};

}  // namespace troupe::detection
