// Stands in for unpacking.cpp in a program that is built without zstd and xz.

#include "actors/files/byte_source.hpp"

namespace troupe::ingest {
namespace {

class unreadable_source final : public byte_source {
 public:
  unreadable_source() {
    problem_ =
        "this program cannot read zstd and xz; unpack the file beforehand, or build the program "
        "with libzstd-dev and liblzma-dev";
  }
  std::size_t read(std::span<std::uint8_t> /*buffer*/) override { return 0; }
};

}  // namespace

std::unique_ptr<byte_source> unpack_zstd(std::unique_ptr<byte_reader> /*reader*/) {
  return std::make_unique<unreadable_source>();
}

std::unique_ptr<byte_source> unpack_xz(std::unique_ptr<byte_reader> /*reader*/) {
  return std::make_unique<unreadable_source>();
}

}  // namespace troupe::ingest
