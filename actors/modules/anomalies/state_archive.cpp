#include "actors/modules/anomalies/state_archive.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

namespace troupe::anomalies {
namespace {

static_assert(std::endian::native == std::endian::little,
              "numbers are saved as they are in memory");

constexpr std::uint32_t state_version = 1;

error unusable_state(std::string_view reason) {
  return {errc::bad_input, concat({"the learned state ", reason, "; it must be learned again"})};
}

}  // namespace

std::uint64_t checksum_of(std::string_view bytes) noexcept {
  std::uint64_t sum = mix(bytes.size());
  for (std::size_t offset = 0; offset < bytes.size(); offset += sizeof sum) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data() + offset, std::min(sizeof word, bytes.size() - offset));
    sum = mix(sum ^ word);
  }
  return sum;
}

state_archive state_archive::for_writing(std::string_view tag) {
  state_archive archive;
  archive.written_ = tag;
  std::uint32_t version = state_version;
  archive(version);
  return archive;
}

result<state_archive> state_archive::for_reading(std::string_view tag, std::string_view bytes) {
  std::uint32_t version = 0;
  std::uint64_t checksum = 0;
  if (!bytes.starts_with(tag) || bytes.size() < tag.size() + sizeof version + sizeof checksum)
    return unusable_state("has an unknown format");
  const std::string_view content = bytes.substr(0, bytes.size() - sizeof checksum);
  std::memcpy(&checksum, bytes.data() + content.size(), sizeof checksum);
  if (checksum != checksum_of(content)) return unusable_state("is damaged");
  state_archive archive;
  archive.is_reading_ = true;
  archive.unread_ = content.substr(tag.size());
  archive(version);
  if (version != state_version)
    return unusable_state(concat({"has version ", std::to_string(version),
                                  ", but this program reads ", std::to_string(state_version)}));
  return archive;
}

std::string state_archive::bytes() && {
  std::uint64_t checksum = checksum_of(written_);
  field(checksum);
  return std::move(written_);
}

error state_archive::finish() const {
  if (is_valid_ && unread_.empty()) return {};
  return unusable_state("does not fit this series");
}

void state_archive::field(bool& flag) {
  std::uint8_t byte = flag ? 1 : 0;
  field(byte);
  flag = byte != 0;
}

void state_archive::copy(void* address, std::size_t size) {
  if (!is_reading_) {
    written_.append(static_cast<const char*>(address), size);
    return;
  }
  require(size <= unread_.size());
  if (!is_valid_) return;
  std::memcpy(address, unread_.data(), size);
  unread_.remove_prefix(size);
}

}  // namespace troupe::anomalies
