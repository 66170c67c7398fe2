#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/models.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/discovery/pipeline/grammar/registry_version.hpp"

namespace troupe::detail {

/// Versions from the registry by the names of their models. Where `options::of<active_versions>()` has one,
/// the functions below load it in place of the configured file.
struct active_versions {
  std::map<std::string, std::shared_ptr<const model_version>> by_name;
};

/// Returns null if the configured file is to be used.
[[nodiscard]] const model_version* active_version(const options& settings, const std::string& name);

/// In place of a model that release 0.1.0 has trained, the functions below load the shipped one. Their
/// callers must show these warnings, which say so.
[[nodiscard]] std::vector<std::string> model_warnings(const options& settings);

/// Loads the grammar model that the options name. The text of an error names the key and the file.
[[nodiscard]] result<std::shared_ptr<const grammar::grammar_model>> configured_grammar_model(
    const options& settings);

/// Loads the classifier model that the options name. Returns null if they name none.
[[nodiscard]] result<std::shared_ptr<const classifier::classifier_model>>
configured_classifier_model(const options& settings);

/// These read a version from the registry. A classifier has one file, and may have a second one with own
/// names. Without that it gets `other_names`.
[[nodiscard]] result<classifier::classifier_model> classifier_in(
    const model_files& files, const std::vector<classifier::own_name>& other_names = {});
using grammar::grammar_in;

}  // namespace troupe::detail
