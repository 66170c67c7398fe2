#pragma once

#include "actors/modules/learning/import/finding_file.hpp"
#include "runtime/modules/learning/workspace.hpp"

// How findings get into the store.

namespace troupe::learning {

inline constexpr std::size_t max_batch_findings = 500;
inline constexpr std::size_t max_example_bytes = std::size_t{256} << 10U;

/// A finding that is checked and has its pseudonyms. Times of 0 become the time at which it is stored.
struct incoming_finding {
  std::string project;
  std::string fingerprint = {};
  finding item;
  std::string details = {};
  std::optional<training_example> example = {};
  std::string receipt = {};  // of a dated record of an import, which counts once
  bool is_from_guest = false;

  void add_repeat(incoming_finding repeat);
};

[[nodiscard]] result<incoming_finding> prepare_finding(const workspace& team,
                                                       troupe::finding found);

/// The findings of one transaction. It also writes the receipt, and does nothing if that is there
/// already. So a batch whose outcome is unknown can be stored again.
struct finding_batch {
  std::string project;
  std::vector<incoming_finding> findings = {};
  std::string receipt = {};  // may be empty
  std::string obsolete_receipt = {};
};

struct intake_counts {
  std::size_t added = 0;
  std::size_t repeats = 0;
  std::size_t known = 0;      // by their receipt
  std::size_t dropped = 0;    // for `learning.max_findings`, or the quota of guests
  std::size_t of_guests = 0;  // among those that were added
};

/// Adds to `counts` if it succeeds. A full project still takes repeats.
[[nodiscard]] error store_batch(const workspace& team, const finding_batch& batch,
                                intake_counts& counts);
[[nodiscard]] error project_is_full();

struct import_order {
  std::string path;
  std::string project;
  bool counts_again = false;
  std::function<void()> after_batch = [] {};
  std::optional<tables::date_order> date_order = {};
};

/// A receipt is a hash of all findings up to the end of its batch. So the beginning of a file that an
/// earlier import has stored is skipped, whether that one was killed or the file has grown since.
/// A dated record also has a receipt of its own, which holds wherever it stands. On SQLite, a transaction
/// has as many batches as were stored before it, up to 20.
[[nodiscard]] result<import_report> import_findings(const workspace& team,
                                                    const import_order& order,
                                                    intake_counts& counts);

}  // namespace troupe::learning
