// Reads any bytes as a backup, and as the records of a block whose hash was right.

#include <troupe/sql.hpp>
#include <troupe/support/text.hpp>

#include <sstream>

#include "runtime/store/backup_file.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::store;
  const std::string bytes(troupe::as_text({data, size}));
  std::stringstream copy;
  backup_writer writer([&](std::string_view part) { copy << part; });
  std::size_t records = 0;
  const auto add = [&](const backup_record& record) {
    writer.add(record);
    ++records;
  };
  try {
    std::istringstream input(bytes);
    bytes.starts_with(backup_signature) ? read_backup(input, add) : read_records(bytes, add);
  } catch (const sql_error& failure) {
    troupe::fuzz::must(failure.code == troupe::errc::bad_input);
  }
  writer.finish();
  read_backup(copy, [&](const backup_record&) { --records; });
  troupe::fuzz::must(records == 0);
  return 0;
}
