#pragma once

#include <filesystem>
#include <stdexcept>

#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

namespace troupe::test {

/// Reads one <protocol>.jsonl.gz. Throws `std::runtime_error` if the file cannot be read.
inline grammar::labelled_protocol read_labelled(const std::filesystem::path& file) {
  auto read = grammar::load_labelled_protocol(file);
  if (!read) throw std::runtime_error(read.error().text);
  return *std::move(read);
}

}  // namespace troupe::test
