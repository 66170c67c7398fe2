#include "runtime/discovery/node_parts.hpp"

#include <troupe/cache/redis_io.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/token_file.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <variant>

#include "actors/discovery/cache/result_codec.hpp"
#include "runtime/discovery/cache/saved_answers.hpp"
#include "runtime/discovery/models.hpp"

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

node_parts load_stages(const options& settings) {
  auto loaded_grammar = configured_grammar_model(settings);
  if (!loaded_grammar) throw std::runtime_error(loaded_grammar.error().text);
  auto grammar = *std::move(loaded_grammar);
  auto loaded_model = configured_classifier_model(settings);
  if (!loaded_model) throw std::runtime_error(loaded_model.error().text);
  auto model = *std::move(loaded_model);
  node_parts out;
  auto versions = grammar::encode_grammar_model(*grammar);
  if (model) {
    versions.insert(0, model->name + '\n' + classifier::encode_own_names(model->own_names));
  } else {
    out.model_note =
        "no classifier model: there is no configuration folder, or models.classifier is empty";
  }
  out.model_version = std::hash<std::string>{}(versions);
  out.stages = std::make_shared<const worker::stage_table>(
      worker::make_stage_table(std::move(model), std::move(grammar)));
  return out;
}

}  // namespace

node_parts configured_node_parts(const options& settings) {
  auto parts = load_stages(settings);
  parts.connect_store = connect_store(settings.cache, settings.of<cache::redis_settings>());
  parts.warm_from = connect_warm_source(settings.cache);
  return parts;
}

}  // namespace troupe::detail
