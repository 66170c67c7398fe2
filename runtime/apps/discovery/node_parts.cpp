#include "runtime/apps/discovery/node_parts.hpp"

#include <troupe/cache/redis_io.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <variant>

#include "actors/apps/discovery/cache/result_codec.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::detail {

store_io_factory connect_store(const cache_section& settings, const cache::redis_settings& login) {
  if (!settings.enabled || settings.tier == "memory") return {};
  auto connection = cache::redis_options_of(settings, login);
  connection.key_prefix = "troupe:" + std::to_string(cache::stored_format) + ":";
  return [connection] { return cache::make_redis_io(connection); };
}

warm_source connect_warm_source(const cache_section& settings) {
  const auto& source = settings.warm_from;
  if (!settings.enabled || source.empty()) return {};
  if (!source.starts_with("http://") && !source.starts_with("https://")) {
    return cache::warm_from_file(source, source == settings.save_to);
  }
  if (http::has_credentials(source)) {
    throw std::runtime_error(
        "cache.warm_from: the address has a user or password in it; a node asks for its key alone: "
        "cache.warm_token_file");
  }
  std::string token;
  if (!settings.warm_token_file.empty()) {
    auto read = http::read_token(settings.warm_token_file, "cache.warm_token_file");
    if (!read) throw std::runtime_error(read.error().text);
    token = *std::move(read);
  }
  // The warmer blocks during each request, so it cannot react to a stop of the node before that
  // ends.
  constexpr duration max_request_time = std::chrono::seconds(2);
  return cache::warm_from_node(source, std::move(token),
                               std::min<duration>(settings.warm_time, max_request_time));
}

namespace {

node_parts load_stages(const options& settings, bool needs_models) {
  node_parts out;
  std::vector<std::string> notes;
  const auto take = [&](auto loaded, auto& model) {
    if (!loaded && needs_models) throw std::runtime_error(loaded.error().text);
    if (!loaded) return notes.push_back(loaded.error().text);
    model = *std::move(loaded);
  };
  take(configured_grammar_model(settings), out.grammar);
  take(configured_classifier_model(settings), out.classifier);
  auto versions = out.grammar ? grammar::encode_grammar_model(*out.grammar) : "";
  if (const auto& model = out.classifier) {
    versions.insert(0, model->name + '\n' + classifier::encode_own_names(model->own_names));
  } else if (notes.empty()) {
    notes.emplace_back(
        "no classifier model: there is no configuration folder, or models.classifier is empty");
  }
  out.model_note = join(notes, "; ");
  out.model_version = std::hash<std::string>{}(versions);
  out.stages = std::make_shared<const worker::stage_table>(
      worker::make_stage_table(out.classifier, out.grammar));
  out.connect_store = connect_store(settings.cache, settings.of<cache::redis_settings>());
  out.warm_from = connect_warm_source(settings.cache);
  return out;
}

}  // namespace

node_parts configured_node_parts(const options& settings) { return load_stages(settings, true); }

node_parts node_parts_with_usable_models(const options& settings) {
  return load_stages(settings, false);
}

}  // namespace troupe::detail
