#include "actors/files/input_file.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <filesystem>

namespace troupe::ingest {
namespace {

// A kilobyte of zstd can stand for gigabytes. Traffic with times or counters packs far less than that.
class expansion_guard final : public byte_source {
 public:
  /// `source` reads from `packed`, and owns it.
  expansion_guard(std::unique_ptr<byte_source> source, const byte_reader& packed)
      : source_(std::move(source)), packed_(packed) {}

  std::size_t read(std::span<std::uint8_t> buffer) override {
    constexpr std::uint64_t free_bytes = std::uint64_t{8} << 20U;
    constexpr std::uint64_t max_ratio = 1000;
    if (!problem_.empty()) return 0;
    const std::size_t size = source_->read(buffer);
    unpacked_bytes_ += size;
    if (size == 0) problem_ = source_->problem();
    if (unpacked_bytes_ <= std::max(free_bytes, max_ratio * packed_.position())) return size;
    problem_ =
        "it unpacks to more than 8 MiB and 1,000 times its size, the limit of expansion; unpack it "
        "beforehand";
    return 0;
  }

  bool is_idle() override { return source_->is_idle(); }

 private:
  std::unique_ptr<byte_source> source_;
  const byte_reader& packed_;
  std::uint64_t unpacked_bytes_ = 0;
};

class decoding_source final : public byte_source {
 public:
  explicit decoding_source(std::unique_ptr<byte_reader> reader) : reader_(std::move(reader)) {}

  std::size_t read(std::span<std::uint8_t> buffer) override {
    while (rest_.empty() && !has_ended_) decode();
    const byte_view part = at_most(rest_, buffer.size());
    std::ranges::copy(part, buffer.begin());
    rest_ = rest_.subspan(part.size());
    if (part.empty()) problem_ = end_reason_;
    return part.size();
  }

  bool is_idle() override { return rest_.empty() && !has_ended_ && reader_->is_idle(); }

 private:
  void decode() {
    const bool is_last = reader_->peek(needed_bytes_).size() < needed_bytes_;
    std::string_view bytes = as_text(reader_->buffered());
    text_.clear();
    const error problem = decoder_.take(bytes, is_last, text_);
    rest_ = as_bytes(text_);
    reader_->skip(reader_->buffered().size() - bytes.size());
    needed_bytes_ = bytes.size() + 1;
    has_ended_ = is_last || problem;
    // A damaged archive explains a cut character.
    end_reason_ = is_last && !reader_->problem().empty() ? reader_->problem() : problem.text;
  }

  std::unique_ptr<byte_reader> reader_;
  tables::text_decoder decoder_;
  std::size_t needed_bytes_ = 256;
  std::string text_;
  byte_view rest_;  // of `text_`
  bool has_ended_ = false;
  std::string end_reason_;
};

struct packing {
  std::string_view magic;
  std::string_view name;
  std::unique_ptr<byte_source> (*unpack)(std::unique_ptr<byte_reader>);  // null if it is not read
};

// pzstd begins with a frame that is skipped.
constexpr std::array<packing, 9> packings{{{"\x1f\x8b", "gzip", inflate},
                                           {"\x28\xb5\x2f\xfd", "zstd", unpack_zstd},
                                           {"\x50\x2a\x4d\x18", "zstd", unpack_zstd},
                                           {"\xfd\x37zXZ", "xz", unpack_xz},
                                           {"BZh91AY&", "bzip2", nullptr},
                                           {"\x04\x22\x4d\x18", "lz4", nullptr},
                                           {"7z\xbc\xaf", "7-Zip", nullptr},
                                           {"PK\3\4", "zip, as workbooks are", nullptr},
                                           {"Rar!\x1a", "rar", nullptr}}};

const packing* find_packing(byte_reader& reader) {
  const auto* found = std::ranges::find_if(packings, [&](const packing& known) {
    return as_text(reader.peek(8)).starts_with(known.magic);
  });
  return found == packings.end() ? nullptr : found;
}

error too_large_for(std::string_view kind, std::size_t max_bytes) {
  constexpr std::size_t mebibyte = std::size_t{1} << 20U;
  const std::string limit = max_bytes % mebibyte == 0
                                ? concat({std::to_string(max_bytes / mebibyte), " MiB"})
                                : concat({std::to_string(max_bytes), " bytes"});
  return {errc::too_large, concat({"has more than ", limit, ", the size limit of ", kind,
                                   "; split it, if it is the right file"})};
}

result<std::string> text_of_all(byte_reader& reader, std::size_t max_bytes, std::string_view kind) {
  // `decode_text` has better advice for a zip file, which is usually a workbook.
  if (const std::string_view packed = packing_of(reader);
      !packed.empty() && !packed.starts_with("zip"))
    return error{errc::bad_input, concat({"it is packed with ", packed,
                                          "; unpack it; one layer of gzip, zstd or xz is read"})};
  std::string bytes;
  for (; !reader.peek(1).empty(); reader.skip(reader.buffered().size())) {
    if (reader.buffered().size() > max_bytes - bytes.size()) return too_large_for(kind, max_bytes);
    bytes += as_text(reader.buffered());
  }
  if (reader.problem().empty()) return tables::decode_text(bytes);
  return error{
      errc::bad_input,
      concat({"cannot be read: ", reader.problem(),
              reader.problem().ends_with("in the middle") ? "; was the file cut off?" : ""})};
}

}  // namespace

std::string name_of_input(const std::string& path) { return path == "-" ? "standard input" : path; }

std::string_view packing_of(byte_reader& reader) {
  const packing* packed = find_packing(reader);
  return packed == nullptr ? std::string_view() : packed->name;
}

unpacked_input unpack(std::unique_ptr<byte_source> source, const input_limits& limits) {
  auto reader = std::make_unique<byte_reader>(std::move(source), limits.max_bytes);
  const packing* packed = find_packing(*reader);
  if (packed == nullptr || packed->unpack == nullptr) return {std::move(reader)};
  const byte_reader& packed_reader = *reader;
  std::unique_ptr<byte_source> content = packed->unpack(std::move(reader));
  if (limits.limits_expansion)
    content = std::make_unique<expansion_guard>(std::move(content), packed_reader);
  return {std::make_unique<byte_reader>(std::move(content), limits.max_bytes), packed->name};
}

std::unique_ptr<byte_reader> decode_text(std::unique_ptr<byte_reader> reader) {
  return std::make_unique<byte_reader>(std::make_unique<decoding_source>(std::move(reader)));
}

result<std::string> read_text_input(const std::string& path, std::size_t max_bytes,
                                    std::string_view kind) {
  result<std::unique_ptr<byte_source>> source = open_file(path, {}, {});
  if (!source) return source.error();
  const unpacked_input input = unpack(*std::move(source), {.limits_expansion = false});
  std::error_code no_size;  // of a pipe
  const bool is_oversized = path != "-" && std::filesystem::file_size(path, no_size) > max_bytes &&
                            !no_size && input.packing.empty() && packing_of(*input.reader).empty();
  result<std::string> text = is_oversized ? result<std::string>(too_large_for(kind, max_bytes))
                                          : text_of_all(*input.reader, max_bytes, kind);
  if (!text) text.error().text = concat({name_of_input(path), ": ", text.error().text});
  return text;
}

}  // namespace troupe::ingest
