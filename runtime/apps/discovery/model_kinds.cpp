#include "runtime/apps/discovery/model_kinds.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/thread_priority.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"
#include "actors/apps/discovery/pipeline/worker/stage_metrics.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe::detail {
namespace {

struct model_worker {
  std::shared_ptr<const worker::stage_table> stages;
  std::shared_ptr<worker::stage_metrics> metrics;

  stage_response operator()(const stage_job& job, const call_context& context) const {
    const stage_id stage = job.stages.front();
    const time_point start = context.now();
    stage_response response{job.so_far, {}, job.content};
    stage_run run{.stage = stage, .error = {}};
    run.error = (*stages)[static_cast<std::size_t>(stage)](
        {*job.input, job.level, {job.mode, job.seed, job.stop}}, response.found, run.cut_short);
    run.elapsed = context.now() - start;
    // A job that nobody can stop is a copy or a warm-up.
    if (job.stop.stop_possible()) metrics->record_run(stage, run.elapsed, run.error.code);
    response.runs.push_back(std::move(run));
    return response;
  }
};

service_definition workers_for(const module_context& node, worker::stage_table stages,
                               const std::shared_ptr<loaded_versions>& loaded = {},
                               const std::weak_ptr<const void>& model = {}) {
  const auto make = [table = std::make_shared<const worker::stage_table>(std::move(stages)),
                     metrics = node.parts.node_metrics, clock = node.actors.clock(),
                     priority = node.parts.settings.compute.priority, loaded,
                     model](worker_context& context) {
    if (loaded) loaded->add(context.path, model);
    if (clock->may_wait()) set_thread_priority(priority);  // A simulation has no thread for it.
    return model_worker{table, std::make_shared<worker::stage_metrics>(metrics->registry())};
  };
  return define_service({}, make, {});
}

stage_job warm_up_job(stage_id stage) {
  wire::discover_body body;
  for (char number = 0; number < 8; ++number)
    body.messages.push_back({{1, number, 0, 2, 'o', 'k'}});
  const traffic_group_ptr input = wire::group_of(body);
  return job_for(
      stage, input,
      std::make_shared<const traffic_statistics>(statistics::compute_statistics(*input, {})));
}

std::string input_text(const stage_job& job) {
  const traffic_group& input = *job.input;
  const auto first = input.payload(input.messages.at(0));
  return concat({input.name, ", ", std::to_string(input.messages.size()), " messages, the first ",
                 to_hex(first.first(std::min<std::size_t>(first.size(), 16)), " "),
                 first.size() > 16 ? " ..." : "", " (request ", std::to_string(job.id.value), ")"});
}

std::string name_text(const findings& found) {
  if (!found.protocol) return "no result";
  const verdict& overall = found.protocol->overall;
  return overall.label ? concat({*overall.label, ", ", percent_text(overall.confidence)})
                       : "unknown";
}

std::string format_text(const findings& found) {
  if (!found.grammar) return "no format";
  std::size_t elements = 0;
  for (const message_type& type : found.grammar->types) elements += type.elements.size();
  return concat({"format ", to_string(formats::identity_of(*found.grammar)).substr(0, 8), " with ",
                 std::to_string(found.grammar->types.size()), " types and ",
                 std::to_string(elements), " fields"});
}

bool have_same_name(const stage_response& primary, const stage_response& shadow) {
  return shadow.found.protocol &&
         primary.found.protocol->overall.label == shadow.found.protocol->overall.label;
}

bool have_same_format(const stage_response& primary, const stage_response& shadow) {
  return shadow.found.grammar && formats::identity_of(*primary.found.grammar) ==
                                     formats::identity_of(*shadow.found.grammar);
}

own_model own_model_of(const module_context& node, stage_id stage, worker::stage_table stages) {
  const bool is_classifier = stage == stage_id::classifier;
  own_model out{.service = workers_for(node, std::move(stages)),
                .modes = {"fast", "balanced", "accurate"}};
  out.service.name = to_string(stage);
  out.service.options = {.workers = node.parts.settings.compute.workers_per_stage,
                         .blocking = true,
                         .idempotent = true,
                         .version = "configured",
                         .warm_up = warm_up_by<stage_job>({warm_up_job(stage)})};
  out.service.options.shadow = service_shadow{
      .request_type = &typeid(stage_job),
      .response_type = &typeid(stage_response),
      .same =
          [same = is_classifier ? have_same_name : have_same_format](const void* primary,
                                                                     const void* shadow) {
            return same(*static_cast<const stage_response*>(primary),
                        *static_cast<const stage_response*>(shadow));
          },
      .request_text =
          [](const void* job) { return input_text(*static_cast<const stage_job*>(job)); },
      .response_text =
          [text = is_classifier ? name_text : format_text](const void* response) {
            return text(static_cast<const stage_response*>(response)->found);
          }};
  return out;
}

// The tables of a model are all that counts.
model_size size_of(const classifier::classifier_model& model) {
  const classifier::ensemble_model& parts = model.ensemble;
  std::uint64_t bytes = parts.vocab.entries().size_bytes() + parts.votes.offsets().size_bytes() +
                        parts.votes.sightings().size_bytes() +
                        parts.votes.sightings().size() * sizeof(classifier::label_votes) +
                        parts.ridge.scales().size_bytes() + parts.ridge.weights().size_bytes() +
                        std::span(parts.forest.nodes).size_bytes();
  if (model.network) bytes += model.network->weights().size() * sizeof(float);
  for (const classifier::own_name& name : model.own_names) {
    for (const classifier::signature& each : name.signatures)
      bytes += std::span(each.features).size_bytes();
  }
  return {bytes, parts.labels.size() + model.own_names.size()};
}

model_size size_of(const grammar::grammar_model& model) {
  model_size out{std::span(model.keywords.weights).size_bytes()};
  for (const grammar::network& each : model.fields)
    out.memory_bytes += std::span(each.weights).size_bytes();
  return out;
}

error missing_model() {
  return {errc::bad_input, "the configured model is missing or broken; see /health"};
}

}  // namespace

stage_job job_for(stage_id stage, traffic_group_ptr input,
                  std::shared_ptr<const traffic_statistics> statistics) {
  stage_job job;
  job.stages = {stage};
  job.input = std::move(input);
  job.so_far.stats = std::move(statistics);
  return job;
}

model_kind classifier_kind(const module_context& node,
                           const std::shared_ptr<const classifier::classifier_model>& configured,
                           const std::shared_ptr<loaded_versions>& loaded) {
  own_model own =
      own_model_of(node, stage_id::classifier, worker::make_stage_table(configured, nullptr));
  if (configured) own.size = size_of(*configured);
  own.files = [configured]() -> result<model_files> {
    if (!configured) return missing_model();
    model_files files{
        {"classifier.model", std::string(as_text(classifier::encode_model(*configured)))}};
    if (!configured->own_names.empty())
      files.push_back({"names.model", classifier::encode_own_names(configured->own_names)});
    return files;
  };
  const auto load = [node, configured, loaded](const model_files& files) -> result<loaded_model> {
    auto model = configured ? classifier_in(files, configured->own_names) : classifier_in(files);
    if (!model) return model.error();
    const auto shared = std::make_shared<const classifier::classifier_model>(*std::move(model));
    return loaded_model{
        workers_for(node, worker::make_stage_table(shared, nullptr), loaded, shared),
        size_of(*shared)};
  };
  return {"classifier", load, std::move(own)};
}

model_kind grammar_kind(const module_context& node,
                        const std::shared_ptr<const grammar::grammar_model>& configured,
                        const std::shared_ptr<loaded_versions>& loaded) {
  own_model own =
      own_model_of(node, stage_id::grammar, worker::make_stage_table(nullptr, configured));
  if (configured) own.size = size_of(*configured);
  own.files = [configured]() -> result<model_files> {
    if (!configured) return missing_model();
    return model_files{{"grammar.model", grammar::encode_grammar_model(*configured)}};
  };
  const auto load = [node, loaded](const model_files& files) -> result<loaded_model> {
    auto model = grammar_in(files);
    if (!model) return model.error();
    const auto shared = std::make_shared<const grammar::grammar_model>(*std::move(model));
    return loaded_model{
        workers_for(node, worker::make_stage_table(nullptr, shared), loaded, shared),
        size_of(*shared)};
  };
  return {"grammar", load, std::move(own)};
}

}  // namespace troupe::detail
