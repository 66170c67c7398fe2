#pragma once

#include <troupe/sql.hpp>
#include <troupe/support/number_text.hpp>

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

// The format of a backup, version 1. Sizes are in decimal digits.
//
//   file   = "troupe store backup 1\n" block...      The last block is empty, and no other is.
//   block  = size "\n" record... hash "\n"           SHA-256 of the hash before it and these records
//   record = kind field... "\n"
//   field  = type size ":" bytes

namespace troupe::store {

inline constexpr std::string_view backup_signature = "troupe store backup ";

/// The first letters of the names that SQLite has for its types.
enum class field_type : char { null = 'n', integer = 'i', real = 'r', text = 't', bytes = 'b' };

struct backup_field {
  std::string bytes;
  field_type type = field_type::text;
};

enum class record_kind : char {
  head = 'H',    // the time, the identity of the store, the version of its own tables
  module = 'M',  // its name, the version of its tables
  schema = 'S',  // a statement that creates a table, index, view or trigger in SQLite
  table = 'T',   // its name, those of its columns
  row = 'R'      // of the table before it
};

struct backup_record {
  record_kind kind = record_kind::row;
  std::vector<backup_field> fields = {};
};

class backup_writer {
 public:
  explicit backup_writer(std::function<void(std::string_view)> write);

  void add(const backup_record& record);
  /// Without it, the file counts as cut.
  void finish();

 private:
  void write_block();

  std::function<void(std::string_view)> write_;
  std::string block_;
  std::string hash_;
};

/// Visits the records of each block whose hash is right. Throws `sql_error` with `bad_input` and the offset
/// if the input is no backup, a newer one, cut or damaged.
void read_backup(std::istream& input, const std::function<void(backup_record&)>& visit);

/// The same for the records of one block.
void read_records(std::string_view block, const std::function<void(backup_record&)>& visit);

inline void require_valid(bool holds) {
  if (!holds) throw sql_error(errc::bad_input, "the backup has an invalid record");
}

template <class Number>
Number number_in(const backup_field& field) {
  const auto number = parse_number<Number>(field.bytes);
  require_valid(number.has_value());
  return *number;
}

}  // namespace troupe::store
