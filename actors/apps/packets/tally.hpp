#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/packets.hpp>

namespace troupe::ingest {

/// Counts unused input by reason. After 64 different reasons, new ones share the record "other
/// reasons".
class tally {
 public:
  void add(std::string_view reason, std::uint64_t messages, std::uint64_t bytes,
           std::string_view first_place) {
    constexpr std::size_t reasons_limit = 64;
    if (find(reason) == nullptr && records_.size() >= reasons_limit) reason = "other reasons";
    auto* record = find(reason);
    if (record == nullptr) {
      record = &records_.emplace_back();
      record->reason = reason;
      record->first_place = first_place;
    }
    record->messages += messages;
    record->bytes += bytes;
  }

  void add(const std::vector<unused_input>& inputs) {
    for (const auto& input : inputs)
      add(input.reason, input.messages, input.bytes, input.first_place);
  }

  [[nodiscard]] bool empty() const noexcept { return records_.empty(); }
  [[nodiscard]] const std::vector<unused_input>& records() const noexcept { return records_; }
  [[nodiscard]] std::vector<unused_input> take() noexcept { return std::exchange(records_, {}); }

 private:
  [[nodiscard]] unused_input* find(std::string_view reason) noexcept {
    for (auto& record : records_) {
      if (record.reason == reason) return &record;
    }
    return nullptr;
  }

  std::vector<unused_input> records_;
};

[[nodiscard]] inline std::string packet_label(std::uint64_t number) {
  return "packet " + std::to_string(number);
}

[[nodiscard]] inline std::string line_label(std::uint64_t number) {
  return "line " + std::to_string(number);
}

}  // namespace troupe::ingest
