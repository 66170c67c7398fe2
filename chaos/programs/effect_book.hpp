#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::chaos::programs {

/// The requests of a `ledger_plan` and their effects, with the rules about them. It stands outside of the nodes.
class effect_book {
 public:
  /// What the troubles of a program leave of the guarantees.
  struct promises {
    bool keeps_state = false;
    bool keeps_sends = false;
    bool applies_once = false;
  };

  /// `violate` gets "RULE: TEXT" for the first violation.
  effect_book(promises promised, std::function<void(const std::string&)> violate)
      : promised_(promised), violate_(std::move(violate)) {}

  // These three return the id that the message adds to the state of its ledger.
  [[nodiscard]] std::size_t issue(std::string ledger);
  /// For the termination message of the worker that this request watches.
  [[nodiscard]] std::size_t issue_notice(std::size_t request);
  /// For a send of that worker.
  [[nodiscard]] std::size_t issue_result(std::size_t notice);

  /// Its caller has a success.
  void confirm(std::size_t request) { messages_.at(request).is_confirmed = true; }
  void end_worker(std::size_t notice) { messages_.at(notice).has_ended = true; }

  /// Returns the number of this run of its handler.
  [[nodiscard]] std::size_t begin_run(std::size_t request);
  void succeed(std::size_t run) { runs_.at(run).has_succeeded = true; }
  /// Another actor has seen an effect of the run.
  void witness(std::size_t run);

  /// Takes the final state of a ledger.
  void settle(const std::string& ledger, const std::vector<std::size_t>& state);
  void violate(const std::string& text);
  [[nodiscard]] const promises& promised() const noexcept { return promised_; }

 private:
  struct message {
    std::string ledger;
    std::optional<std::size_t> watch = {};   // of a termination message
    std::optional<std::size_t> notice = {};  // of a result
    bool is_confirmed = false;
    bool has_effect = false;
    bool has_ended = false;
  };
  struct run_entry {
    std::size_t request = 0;
    bool has_succeeded = false;
  };

  [[nodiscard]] std::size_t add(message issued);
  void settle_message(std::size_t id, const std::vector<std::size_t>& state);
  void require(bool holds, std::string_view rule, std::size_t request, std::string_view defect);

  promises promised_;
  std::function<void(const std::string&)> violate_;
  std::deque<message> messages_;
  std::deque<run_entry> runs_;
};

}  // namespace troupe::chaos::programs
