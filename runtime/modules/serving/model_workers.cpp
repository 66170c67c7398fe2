#include "runtime/modules/serving/model_workers.hpp"

#include <troupe/request_batch.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <fstream>
#include <stdexcept>

#include "actors/modules/serving/model_data.hpp"
#include "actors/trees/stored_model.hpp"

namespace troupe::serving {
namespace {

struct tree_worker {
  std::vector<result<payload>> operator()(const request_batch<payload>& requests) const {
    std::vector<result<payload>> out;
    out.reserve(requests.size());
    for (std::size_t index = 0; index < requests.size(); ++index) {
      const call_context& context = requests.context(index);
      out.push_back(scorer->score(requests[index], [&] { return context.expired(); }));
      if (!out.back() && out.back().error().code == errc::cancelled && !context.cancelled())
        out.back() = error{errc::deadline_exceeded, "the rows take longer than the deadline"};
    }
    return out;
  }

  std::shared_ptr<const tree_scorer> scorer;
};

file_sets::file_listing listing_of_trees(const std::string& path, std::string_view bytes) {
  file_sets::file_listing listing;
  listing.files[namesake_of(path)] = {bytes.size(), http::sha256_hex(bytes)};
  return listing;
}

std::string id_of_trees(const file_sets::file_listing& file) { return file.sha256().substr(0, 12); }

// The name of the file changes no answer.
std::string hash_of_trees(const file_sets::file_listing& file) {
  return file.files.begin()->second.sha256.substr(0, 12);
}

std::string bytes_of_trees(const std::string& path) {
  require_file(path);
  if (!std::filesystem::is_regular_file(path)) throw std::runtime_error(path + " is no file");
  const std::uintmax_t size = std::filesystem::file_size(path);
  if (size > tree_model::max_file_bytes) throw std::runtime_error(path + " has more than 128 MiB");
  std::string bytes(size, '\0');
  if (!std::ifstream(path, std::ios::binary).read(bytes.data(), std::ssize(bytes)))
    throw std::system_error(errno, std::generic_category(), "cannot read " + path);
  return bytes;
}

}  // namespace

model_workers::model_workers(declaration declared, const module_context& node)
    : declared_(std::move(declared)), node_(node) {
  if (declared_.code.empty()) {
    const std::string bytes = bytes_of_trees(declared_.data);
    first_trees_ = read_trees(declared_.data, bytes);
    first_file_ = listing_of_trees(declared_.data, bytes);
    const tree_model& model = first_trees_->model();
    declared_.model.inputs = {{"rows", "FP64", {-1, static_cast<std::int64_t>(model.features())}}};
    declared_.model.outputs = {
        {"predictions", "FP64", {-1, static_cast<std::int64_t>(model.outputs())}}};
  } else if (!node.parts.is_simulated) {
    python_ = std::make_unique<python_versions>(node, declared_);
  }
}

detail::service_definition model_workers::first_version() const {
  if (python_) return python_->first_version();
  return first_trees_ ? define_trees(*first_trees_)
                      : define_stand_ins(declared_, "a simulation runs no Python");
}

detail::loaded_content model_workers::first_content() const {
  if (python_) return python_->first_content();
  if (!first_trees_) return {};
  return {.version = declared_.first_version(),
          .id = id_of_trees(first_file_),
          .takes_calls = true,
          .files = {hash_of_trees(first_file_)}};
}

void model_workers::describe_first() const {
  if (python_) python_->describe_first();
  if (first_trees_) describe_trees(declared_.first_version(), first_file_);
}

detail::loaded_model model_workers::from_registry(const detail::model_content& content) const {
  if (python_) return python_->from_registry(content);
  model_files files = content.folder.empty() ? *content.files : model_files();
  if (!content.folder.empty()) {
    file_sets::file_paths paths = file_sets::find_files(content.folder);
    std::erase_if(paths, [](const auto& file) { return file_sets::is_litter(file.first); });
    if (paths.size() == 1)
      files.push_back({paths.begin()->first, bytes_of_trees(paths.begin()->second)});
  }
  std::uint64_t total_bytes = 0;
  for (const model_file& file : files) {
    if (const error problem = check_is_data(file.name, file.bytes))
      throw std::runtime_error(problem.text);
    total_bytes += file.bytes.size();
  }
  if (!first_trees_) return {first_version(), {total_bytes}};
  if (files.size() != 1) throw std::runtime_error("a model of LightGBM or XGBoost is one file");
  const model_file& file = files.front();
  const tree_scorer scorer = read_trees(
      file.name, content.is_trial ? file.bytes : trees::migrate_stored_model(file.bytes));
  if (!content.is_trial) describe_trees(content.version, listing_of_trees(file.name, file.bytes));
  return {define_trees(scorer), {scorer.model().memory_bytes()}};
}

detail::service_definition model_workers::from_folder(
    const std::string& version, const file_sets::fixed_code_ptr& folder) const {
  if (python_) return python_->from_folder(version, folder);
  const std::string path = folder->path / namesake_of(declared_.data);
  const std::string bytes = bytes_of_trees(path);
  describe_trees(version, listing_of_trees(path, bytes));
  return define_trees(read_trees(path, bytes));
}

void model_workers::describe_trees(const std::string& version,
                                   const file_sets::file_listing& file) const {
  using enum detail::content_source;
  auto& rollouts = node_.find<file_sets::served_versions>();
  const std::string& name = declared_.model.name;
  rollouts.describe_version(name, version, {{"id", id_of_trees(file)}, {"data", file.summary()}});
  rollouts.note_files(
      name, version,
      {hash_of_trees(file), version == declared_.first_version() ? start_of_node : deployed});
}

tree_scorer model_workers::read_trees(const std::string& name, std::string_view bytes) const {
  using enum tree_model::iterations;
  result<tree_model> model = tree_model::read(bytes, declared_.trees == "best" ? up_to_best : all);
  if (!model) throw std::runtime_error(concat({name, ": ", model.error().text}));
  if (const error misfit = first_trees_ ? first_trees_->check_successor(*model) : error{})
    throw std::runtime_error(concat({name, ": ", misfit.text}));
  if (model->has_stopped_early() && declared_.trees.empty()) {
    node_.parts.log.warn(
        "trees_behind_best_iteration",
        {{"service", declared_.model.name},
         {"advice", "they count, unlike in XGBoost's estimators; set `trees` to all or best"}});
  }
  return tree_scorer(*std::move(model));
}

detail::service_definition model_workers::define_trees(const tree_scorer& scorer) const {
  tree_worker worker{std::make_shared<const tree_scorer>(scorer)};
  return detail::define_service(
      declared_.model.name, [worker](worker_context&) { return worker; }, declared_.options);
}

}  // namespace troupe::serving
