#pragma once

#include <memory>
#include <stdexcept>

#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "tests/support/paths.hpp"

namespace troupe::test {

/// The shipped grammar model, which tests use to infer formats.
inline std::shared_ptr<const grammar::grammar_model> shipped_grammar() {
  static const auto model = [] {
    auto read = grammar::load_grammar_model(source_path("config/models/grammar.model"));
    if (!read) throw std::runtime_error(read.error().text);
    return std::make_shared<const grammar::grammar_model>(*std::move(read));
  }();
  return model;
}

}  // namespace troupe::test
