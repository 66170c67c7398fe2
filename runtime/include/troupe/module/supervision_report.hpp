#pragma once

#include <troupe/module/dead_letter.hpp>

#include <cstdint>
#include <vector>

namespace troupe::supervision {

/// Totals of a supervisor and all supervisors below it, over all incarnations.
struct supervision_report {
  std::uint64_t starts = 0;
  std::uint64_t deaths = 0;    // unexpected ends, failed starts included
  std::uint64_t restarts = 0;  // restarts that count for `max_restarts`
  std::uint64_t kills = 0;     // children that did not stop within their shutdown time
  std::uint64_t gave_up = 0;   // supervisors that gave up
  // Messages that killed their handler and whose sender expects no response.
  std::vector<dead_letter> dead_letters;
};

/// Adds the counts and dead letters of `part` to `total`.
void merge(supervision_report& total, const supervision_report& part);

/// Adds a dead letter. If there already is one with the same id and path, the kills are added to it
/// instead. Only the newest 64 letters are kept.
void add_dead_letter(std::vector<dead_letter>& letters, const dead_letter& letter);

}  // namespace troupe::supervision
