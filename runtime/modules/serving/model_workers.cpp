#include "runtime/modules/serving/model_workers.hpp"

#include <troupe/request_batch.hpp>
#include <troupe/support/text.hpp>

#include <fstream>
#include <stdexcept>

#include "actors/serving/model_data.hpp"

namespace troupe::serving {

/// The files of the package for Python, by their names. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> python_files();

namespace {

// The package of the node comes first, whichever one is installed.
constexpr const char* start_of_worker =
    "import sys; sys.path.insert(0, sys.argv[1]); from troupe.worker import main; "
    "sys.exit(main(sys.argv[2:]))";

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

/// Stands in for Python in a simulation. A definition has it anyway, so it also keeps the files of the workers.
struct python_stand_in {
  std::vector<result<payload>> operator()(const request_batch<payload>& requests) const {
    return {requests.size(), error{errc::unavailable, "a simulation runs no Python"}};
  }

  std::vector<std::shared_ptr<const private_folder>> folders;
};

void require_file(const std::string& path) {
  std::error_code problem;
  static_cast<void>(std::filesystem::status(path, problem));
  if (problem) throw std::runtime_error(concat({"cannot read ", path, ": ", problem.message()}));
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

model_workers::model_workers(declaration declared, const module_parts& node)
    : declared_(std::move(declared)), log_(node.log) {
  if (declared_.code.empty()) {
    first_trees_ = read_trees(declared_.data, bytes_of_trees(declared_.data));
    const tree_model& model = first_trees_->model();
    declared_.model.inputs = {{"rows", "FP64", {-1, static_cast<std::int64_t>(model.features())}}};
    declared_.model.outputs = {
        {"predictions", "FP64", {-1, static_cast<std::int64_t>(model.outputs())}}};
  } else if (!node.is_simulated) {
    package_ = std::make_shared<const private_folder>();
    for (const auto& [name, text] : python_files())
      package_->write(concat({"troupe/", name}), text);
  }
}

detail::service_definition model_workers::first_version() const {
  return first_trees_ ? define_trees(*first_trees_) : define_python(command_of(declared_), nullptr);
}

detail::loaded_model model_workers::from_registry(const model_files& files) const {
  std::uint64_t total_bytes = 0;
  for (const model_file& file : files) {
    if (const error problem = check_is_data(file.name, file.bytes))
      throw std::runtime_error(problem.text);
    total_bytes += file.bytes.size();
  }
  if (first_trees_) {
    if (files.size() != 1) throw std::runtime_error("a model of LightGBM or XGBoost is one file");
    const tree_scorer scorer = read_trees(files.front().name, files.front().bytes);
    return {define_trees(scorer), {scorer.model().memory_bytes()}};
  }
  if (!package_) return {first_version(), {total_bytes}};
  // Workers get a folder if they have always had one.
  const bool is_folder = files.size() > 1 || std::filesystem::is_directory(declared_.data);
  const auto data = std::make_shared<const private_folder>();
  for (const model_file& file : files) data->write(concat({"model/", file.name}), file.bytes);
  declaration version = declared_;
  version.data = data->path() / (is_folder ? "model" : concat({"model/", files.front().name}));
  const process_command command = command_of(version);
  try_python(command);
  return {define_python(command, data), {total_bytes}};
}

detail::service_definition model_workers::from_folder(const std::filesystem::path& folder) const {
  const auto namesake = [&](const std::filesystem::path& first) {
    const auto name = first.has_filename() ? first.filename() : first.parent_path().filename();
    return std::filesystem::absolute(folder / name).string();
  };
  const std::string data = namesake(declared_.data);
  if (first_trees_) return define_trees(read_trees(data, bytes_of_trees(data)));
  declaration version = declared_;
  if (version.is_code_a_file()) version.code = namesake(version.code);
  if (!version.data.empty() && std::filesystem::exists(data)) version.data = data;
  process_command command = command_of(version);
  if (!version.is_code_a_file()) {
    // Python would otherwise find the installed module, and run it under a new number.
    const std::filesystem::path top = folder / version.code.substr(0, version.code.find('.'));
    if (!std::filesystem::is_directory(top)) require_file(top.string() + ".py");
    command.directory = folder;
  }
  try_python(command);
  return define_python(command, nullptr);
}

tree_scorer model_workers::read_trees(const std::string& name, std::string_view bytes) const {
  using enum tree_model::iterations;
  result<tree_model> model = tree_model::read(bytes, declared_.trees == "best" ? up_to_best : all);
  if (!model) throw std::runtime_error(concat({name, ": ", model.error().text}));
  if (const error misfit = first_trees_ ? first_trees_->check_successor(*model) : error{})
    throw std::runtime_error(concat({name, ": ", misfit.text}));
  if (model->has_stopped_early() && declared_.trees.empty()) {
    log_.warn(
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

process_command model_workers::command_of(const declaration& version) const {
  if (!package_) return {};
  if (version.is_code_a_file()) require_file(version.code);
  process_command command{
      version.python,
      {"-c", start_of_worker, package_->path(), concat({version.code, ":", version.symbol})}};
  if (version.python.find('/') != std::string::npos)
    command.executable = std::filesystem::absolute(version.python);
  for (const auto& [key, value] : version.arguments)
    command.arguments.push_back(concat({key, "=", value}));
  if (version.data.empty()) return command;
  require_file(version.data);
  command.arguments.push_back(concat({"model=", version.data}));
  return command;
}

detail::service_definition model_workers::define_python(
    const process_command& command, const std::shared_ptr<const private_folder>& data) const {
  const std::string& name = declared_.model.name;
  python_stand_in worker{{package_, data}};
  detail::service_definition simulated = detail::define_service(
      name, [worker](worker_context&) { return worker; }, declared_.options);
  if (!package_) return simulated;
  try {
    detail::service_definition out =
        detail::define_process(name, simulated.codecs, command, declared_.options);
    out.make_worker = std::move(simulated.make_worker);
    return out;
  } catch (const std::invalid_argument& defect) {
    throw std::runtime_error(
        concat({defect.what(), "; name your Python with --python or serving.python"}));
  }
}

void model_workers::try_python(const process_command& command) const {
  if (!package_) return;
  const duration start_time = declared_.options.start_time;
  const auto hello =
      probe_process(command, declared_.model.name,
                    start_time > duration{0} ? start_time : std::chrono::seconds(10));
  if (!hello) throw std::runtime_error(hello.error().text);
}

}  // namespace troupe::serving
