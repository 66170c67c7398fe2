#pragma once

#include <troupe/models.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"

namespace troupe::grammar {

/// Decodes the files that a version of the model "grammar" has in the registry.
[[nodiscard]] inline result<grammar_model> grammar_in(const model_files& files) {
  if (files.size() != 1 || files[0].bytes.size() > grammar_model_limit_bytes)
    return error{errc::bad_input, "a grammar model is one file of 2 MiB at most"};
  auto model = decode_grammar_model(files[0].bytes);
  if (!model) return error{errc::bad_input, concat({files[0].name, ": ", model.error().text})};
  return model;
}

}  // namespace troupe::grammar
