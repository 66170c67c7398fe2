#include "runtime/store/backup_file.hpp"

#include <troupe/sql.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <array>
#include <istream>

namespace troupe::store {
namespace {

constexpr std::size_t block_bytes = 1U << 20U;  // A block ends with the record that reaches this.
constexpr std::size_t max_block_bytes = 1U << 31U;

// Returns an empty text if the line is too long or has no end.
std::string read_short_line(std::istream& input) {
  std::array<char, 80> line{};
  if (!input.getline(line.data(), line.size()).good()) return {};
  return {line.data(), static_cast<std::size_t>(input.gcount() - 1)};
}

// It reads in steps, so that a wrong size takes no more memory than the file has bytes.
std::string read_bytes(std::istream& input, std::size_t size) {
  std::string bytes;
  while (bytes.size() < size && input) {
    const std::size_t step = std::min(size - bytes.size(), block_bytes);
    bytes.resize(bytes.size() + step);
    input.read(&bytes[bytes.size() - step], static_cast<std::streamsize>(step));
  }
  return bytes;
}

backup_field take_field(std::string_view& rest) {
  const std::size_t colon = rest.find(':');
  const auto size = rest.find_first_of("nirtb") == 0 && colon != rest.npos
                        ? parse_number<std::size_t>(rest.substr(1, colon - 1))
                        : std::nullopt;
  if (!size || *size >= rest.size() - colon)
    throw sql_error(errc::bad_input, "the backup has an invalid field");
  backup_field field{std::string(rest.substr(colon + 1, *size)), static_cast<field_type>(rest[0])};
  rest.remove_prefix(colon + 1 + *size);
  return field;
}

void check_signature(const std::string& line) {
  if (!line.starts_with(backup_signature))
    throw sql_error(errc::bad_input,
                    "this is no file of `store backup`; unpack it if it is packed");
  if (const std::string version = line.substr(backup_signature.size()); version != "1") {
    throw sql_error(errc::bad_input,
                    fmt::format("the backup has version {}, and this program reads version 1: a "
                                "newer release has written it, or it was changed",
                                clean_text(version)));
  }
}

}  // namespace

backup_writer::backup_writer(std::function<void(std::string_view)> write)
    : write_(std::move(write)) {
  write_(concat({backup_signature, "1\n"}));
}

void backup_writer::add(const backup_record& record) {
  block_ += static_cast<char>(record.kind);
  for (const backup_field& field : record.fields) {
    block_ += static_cast<char>(field.type);
    block_.append(std::to_string(field.bytes.size())).append(":").append(field.bytes);
  }
  block_ += '\n';
  if (block_.size() >= block_bytes) write_block();
}

void backup_writer::finish() {
  if (!block_.empty()) write_block();
  write_block();
}

void backup_writer::write_block() {
  if (block_.size() > max_block_bytes)
    throw sql_error(errc::too_large, "a row of a backup has less than 2 GiB");
  hash_ = http::sha256_hex(concat({hash_, block_}));
  write_(concat({std::to_string(block_.size()), "\n", block_, hash_, "\n"}));
  block_.clear();
}

void read_records(std::string_view block, const std::function<void(backup_record&)>& visit) {
  constexpr std::size_t max_fields = 2001;
  backup_record record;
  for (; !block.empty(); block.remove_prefix(1)) {
    record.kind = static_cast<record_kind>(block[0]);
    record.fields.clear();
    for (block.remove_prefix(1); !block.starts_with('\n');) {
      if (record.fields.size() == max_fields)
        throw sql_error(errc::bad_input, "a table of the backup has over 2,000 columns");
      record.fields.push_back(take_field(block));
    }
    visit(record);
  }
}

void read_backup(std::istream& input, const std::function<void(backup_record&)>& visit) {
  check_signature(read_short_line(input));
  std::string hash;
  for (bool has_ended = false; !has_ended;) {
    const std::streamoff offset = input.tellg();
    const auto size = parse_number<std::size_t>(read_short_line(input));
    const bool has_size = size && *size <= max_block_bytes;
    const std::string block = read_bytes(input, has_size ? *size : 0);
    hash = http::sha256_hex(concat({hash, block}));
    if (!has_size || read_short_line(input) != hash) {
      throw sql_error(errc::bad_input,
                      fmt::format("the backup is {} after byte {}; use another copy",
                                  input.eof() ? "cut" : "damaged", offset));
    }
    read_records(block, visit);
    has_ended = block.empty();
  }
  if (input.peek() != std::istream::traits_type::eof())
    throw sql_error(errc::bad_input, "the backup has bytes after its end; use another copy");
}

}  // namespace troupe::store
