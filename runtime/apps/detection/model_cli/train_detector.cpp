#include <fmt/core.h>
#include <troupe/tables/saved_text.hpp>

#include <set>

#include "actors/apps/detection/models/flow_model.hpp"
#include "runtime/apps/detection/feedback/xgboost_library.hpp"
#include "runtime/apps/detection/model_cli/labelled_flows.hpp"
#include "runtime/apps/detection/model_cli/model_commands.hpp"

namespace troupe::detection {
namespace {

/// Trees that may use any feature in any way recognise recordings instead of threats. So each model gets a
/// few features that captures and logs both have, and the direction in which each may act.
struct model_recipe {
  std::string_view name;
  std::string_view kinds;   // that it shall tell from benign flows
  std::string_view rising;  // features whose growth can only raise the probability
  std::string_view falling;
};

constexpr std::array model_recipes{
    model_recipe{"ddos", "flood",
                 "target_idle_flows target_idle_sources target_idle_repeats target_idle_packets "
                 "target_idle_ratio target_reflection_ratio",
                 "source_ports received_packets"},
    model_recipe{"malware", "malware beacon",
                 "pair_flows pair_failed_ratio is_tcp source_hour_failed_ratio",
                 "pair_jitter pair_size_jitter target_clients is_housekeeping"}};

struct flagged_flows {
  std::size_t flagged = 0;
  std::size_t all = 0;

  [[nodiscard]] std::string text() const {
    if (all == 0) return "-";
    return fmt::format("{} of {} ({:.2f} %)", flagged, all,
                       100 * static_cast<double>(flagged) / static_cast<double>(all));
  }
};

/// Those of the sought kinds, benign ones, and those of other threats.
using flagged_columns = std::array<flagged_flows, 3>;

void write_model_file(const std::filesystem::path& path, std::string_view text) {
  std::filesystem::create_directories(path.parent_path());
  cli::throw_if(cli::write_whole_file(path, text));
}

class detector_training {
 public:
  detector_training(const model_recipe& recipe, cli::invocation& call,
                    const xgboost_library& library, std::span<const labelled_flows> labels)
      : recipe_(recipe), call_(call), library_(library), labels_(labels) {
    for (const labelled_flows& label : labels) origins_.insert(label.origin);
    for (const feature_info& each : all_features) {
      if (tables::is_among(each.name, concat({recipe.rising, " ", recipe.falling})))
        features_.push_back(*find_feature(each.name));
    }
  }

  /// Returns false if the labels lack one of the two classes.
  bool run(cli::console& io) {
    const std::optional<std::string> text = train_without("");
    if (!text) return false;
    std::string card;
    const auto report = [&](const std::string& lines) {
      call_.text() << lines << std::flush;
      card += lines;
      throw_if_signalled(io);
    };
    report(card_head());
    for (const std::string& origin : origins_)
      report(fmt::format("| {} | {} |\n", origin, evaluate(origin)));
    report(fmt::format("| **all** | {} |\n", join(total_, " | ", &flagged_flows::text)));
    const std::filesystem::path folder = call_.value("--output");
    write_model_file(folder / concat({recipe_.name, ".model"}), *text);
    write_model_file(folder / concat({recipe_.name, ".md"}), card);
    facts()["file"] = (folder / concat({recipe_.name, ".model"})).string();
    call_.text() << "\nWrote " << (folder / recipe_.name).string() << ".model and its card.\n\n";
    return true;
  }

 private:
  nlohmann::json& facts() { return call_.facts()[std::string(recipe_.name)]; }

  [[nodiscard]] bool is_sought(const labelled_flows& label) const {
    return label.kind && tables::is_among(name_of(*label.kind), recipe_.kinds);
  }

  /// Returns the weight of all flows of the label. They are much alike, so it is the root of their number.
  float add_rows(const labelled_flows& label, boosting_task& task) const {
    for (const feature_row& row : label.sample) {
      for (const feature id : features_)
        task.cells.push_back(std::isfinite(row[id]) ? row[id] : missing);
    }
    const auto rows = static_cast<float>(label.sample.size());
    const float weight = std::sqrt(max_sampled_flows * rows);
    task.labels.insert(task.labels.end(), label.sample.size(), is_sought(label) ? 1 : 0);
    task.weights.resize(task.labels.size(), weight / rows);
    return weight;
  }

  [[nodiscard]] std::optional<std::string> train_without(std::string_view origin) const {
    // With few features for each tree, no single trait of a recording decides. One thread gives the
    // same model on each machine.
    boosting_task task{
        .name = std::string(recipe_.name),
        .parameters = {{"objective", "binary:logistic"},
                       {"tree_method", "hist"},
                       {"max_depth", "3"},
                       {"max_bin", "64"},
                       {"eta", "0.2"},
                       {"colsample_bytree", "0.3"},
                       {"nthread", "1"},
                       {"seed", std::to_string(call_.number<std::uint32_t>("--seed"))}},
        .trees = call_.number<int>("--trees")};
    for (const feature id : features_) task.features.emplace_back(name_of(id));
    const auto sign_of = [&](const std::string& name) {
      return tables::is_among(name, recipe_.rising) ? "1" : "-1";
    };
    task.parameters["monotone_constraints"] = concat({"(", join(task.features, ",", sign_of), ")"});
    float sought = 0;
    float benign = 0;
    for (const labelled_flows& label : labels_) {
      if (label.origin == origin) continue;
      if (is_sought(label)) sought += add_rows(label, task);
      if (!label.kind) benign += add_rows(label, task);
    }
    if (sought == 0 || benign == 0) return std::nullopt;
    task.parameters["scale_pos_weight"] = fmt::format("{}", benign / sought);
    return library_.train(task);
  }

  std::string evaluate(const std::string& origin) {
    const std::optional<std::string> text = train_without(origin);
    if (!text) return "not evaluated: the other origins lack a class | - | -";
    if (!call_.value("--folds").empty())
      write_model_file(concat({call_.value("--folds"), "/", origin, "/", recipe_.name, ".model"}),
                       *text);
    const flow_model model = value_or_throw(flow_model::read(recipe_.name, *text));
    const auto is_flagged = [&](const feature_row& row) {
      return model.probability(row) >= model_threshold;
    };
    flagged_columns counts;
    for (const labelled_flows& label : labels_) {
      if (label.origin != origin) continue;
      const auto flagged =
          static_cast<std::size_t>(std::ranges::count_if(label.sample, is_flagged));
      const std::size_t other = label.kind ? 2 : 1;
      const std::size_t column = is_sought(label) ? 0 : other;
      for (flagged_flows* sum : {&counts[column], &total_[column]})
        *sum = {sum->flagged + flagged, sum->all + label.sample.size()};
    }
    for (const auto& [name, column] : {std::pair{"sought", 0U}, {"benign", 1U}, {"other", 2U}})
      facts()["origins"][origin][name] = {{"flagged", counts[column].flagged},
                                          {"flows", counts[column].all}};
    return join(counts, " | ", &flagged_flows::text);
  }

  [[nodiscard]] std::string card_head() const {
    return fmt::format(R"(# Model card: {}

Boosted trees in XGBoost's JSON, made by `troupe train detector --trees {} --seed {}`.
The model supports other engines, and raises no alert alone. Both classes weigh the same in
training, so its probability is a score and no frequency.

- Kinds that it tells from benign flows: `{}`
- Data: {} labels of {} origins, with a random sample of at most {} flows for each label
- Features that raise the score: `{}`
- Features that lower it: `{}`

## Origins left out

Each row counts the sampled flows that get at least {} from a model that was trained without
their origin. The flows of an incident are alike, so the counts overstate the evidence.

| origin | sought flows | benign flows | flows of other threats |
|---|---|---|---|
)",
                       recipe_.name, call_.number<int>("--trees"),
                       call_.number<std::uint32_t>("--seed"), recipe_.kinds, labels_.size(),
                       origins_.size(), max_sampled_flows, recipe_.rising, recipe_.falling,
                       model_threshold);
  }

  const model_recipe& recipe_;
  cli::invocation& call_;
  const xgboost_library& library_;
  std::span<const labelled_flows> labels_;
  std::set<std::string> origins_;
  std::vector<feature> features_;
  flagged_columns total_;
};

cli::exit_code train_detector(cli::invocation& call, cli::console& io) {
  call.fail_with(cli::exit_code::bad_input);
  const xgboost_library library;
  std::filesystem::create_directories(call.value("--output"));
  const std::vector<labelled_flows> labels =
      read_labelled_flows(call.value("labels"), call.number<std::uint32_t>("--seed"), io);
  bool has_trained = false;
  for (const model_recipe& recipe : model_recipes) {
    if (detector_training(recipe, call, library, labels).run(io)) {
      has_trained = true;
    } else {
      cli::print_error(
          io, fmt::format("{} is not trained: it needs benign flows, and flows of one of: {}",
                          recipe.name, recipe.kinds));
    }
  }
  if (!has_trained) throw std::runtime_error("no model was written");
  return cli::exit_code::done;
}

}  // namespace

void add_train_detector_command(cli::command_table& program) {
  using namespace cli;
  const command_adder add = program.family(
      "train", "Learn a model", "", "",
      {.notes = "The table has the columns file, kind, source, target and origin, and a row for\n"
                "each incident and each benign file. Each origin is evaluated with models that\n"
                "were trained without it. Training needs XGBoost (Debian: libxgboost0).\n\n"
                "Exit codes: 0 done, 2 usage, 3 failed."});
  add("detector", "Learn the models ddos and malware from labelled recordings",
      "  troupe train detector recordings/ --output models/",
      {argument("labels", "PATH", "A table of labels, or a folder with labels.tsv"),
       option("-o,--output", "FOLDER", "Gets ddos.model, malware.model and their cards").required(),
       option("--folds", "FOLDER", "Gets, for each origin, the models trained without it"),
       option("--trees", "N", "Trees in each model").between(1, 2'000).or_else("60"),
       option("--seed", "N", "Of the samples").between(0U).or_else("0")},
      train_detector);
}

}  // namespace troupe::detection
