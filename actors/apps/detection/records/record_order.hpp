#pragma once

#include <troupe/packets.hpp>

#include <cstdio>

#include "actors/apps/detection/records/flow_pairing.hpp"
#include "actors/apps/detection/records/netflow_reader.hpp"
#include "actors/apps/detection/records/repeat_filter.hpp"

namespace troupe::detection {

/// Takes the records of a recording from all its files, and passes its flows on.
/// With `input_order::start` it sorts them first, and the result depends neither on the order in which they came,
/// nor on how often. What does not fit into memory is sorted in runs, which go to a temporary file without a name.
class record_order {
 public:
  static constexpr std::size_t default_run_bytes = std::size_t{48} << 20U;

  explicit record_order(record_sink sink, input_order order = input_order::start,
                        std::size_t run_bytes = default_run_bytes)
      : pairing_(std::move(sink), order), order_(order), run_bytes_(run_bytes) {}
  record_order(const record_order&) = delete;
  record_order& operator=(const record_order&) = delete;

  void add(sensed_flow&& sensed);
  /// Reads into this object. Templates and rates hold for all files.
  [[nodiscard]] netflow_reader& exports() noexcept { return exports_; }
  /// Holds the flows that wait for their other direction.
  [[nodiscard]] flow_pairing& pairing() noexcept { return pairing_; }
  /// Passes all flows on, unless `goes_on` returns false, which is asked after each 65,536 records. Returns what
  /// could not be used of the exports.
  std::vector<unused_input> finish(const std::function<bool()>& goes_on = {});

  [[nodiscard]] std::uint64_t added() const noexcept { return added_; }
  [[nodiscard]] std::uint64_t copies() const noexcept { return repeats_ + pairing_.copies(); }
  [[nodiscard]] std::optional<std::string> clock_warning() const {
    return pairing_.clock_warning();
  }
  /// Sentences about the recording, for people.
  [[nodiscard]] std::vector<std::string> notes() const;
  /// Why records were lost; empty if none was.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  struct entry {
    traffic_time start;
    std::uint32_t offset;
    std::uint32_t size;
  };
  class run_reader;

  [[nodiscard]] std::string_view bytes_of(const entry& record) const;
  void sort_run();
  [[nodiscard]] bool write_run();
  void pair(sensed_flow&& sensed, const repeat_filter::bits& ends);
  void merge(const std::function<bool()>& goes_on);

  flow_pairing pairing_;
  netflow_reader exports_{std::bind_front(&record_order::add, this)};
  input_order order_;
  std::size_t run_bytes_;
  std::string packed_;  // the records of the present run
  std::vector<entry> entries_;
  repeat_filter endpoints_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
  std::vector<std::uint64_t> run_ends_;  // offsets in the file
  std::uint64_t added_ = 0;
  std::uint64_t repeats_ = 0;
  std::string write_problem_;
  std::string problem_;
};

}  // namespace troupe::detection
