#include <troupe/discovery/capture.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <algorithm>

#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;
using classifier::classifier_model;
using classifier::labelled_flow;
using classifier::own_name;

// Returns the files of each name.
result<std::map<std::string, std::vector<std::string>>> files_by_name(const invocation& call) {
  std::map<std::string, std::vector<std::string>> files;
  for (const auto& addition : call.values("--add")) {
    const auto name = addition.substr(0, addition.find('='));
    if (name.empty() || name.size() > 64 || name.size() + 1 >= addition.size() ||
        clean_text(name) != name)
      return error{errc::bad_config,
                   "--add " + addition +
                       ": expected NAME=FILE or NAME=FOLDER, with a name of up to 64 characters"};
    const auto path = addition.substr(name.size() + 1);
    std::error_code no_folder;
    for (const auto& entry : fs::directory_iterator(path, no_folder))
      if (std::error_code gone;
          entry.is_regular_file(gone) && !entry.path().filename().string().starts_with('.'))
        files[name].push_back(entry.path());
    if (no_folder) files[name].push_back(path);
    if (files[name].empty())
      return error{errc::bad_input, path + ": there are no captures in this folder"};
    std::ranges::sort(files[name]);
  }
  return files;
}

// A capture also has other traffic, such as DNS and ARP, which must not get the name.
std::vector<traffic_group_ptr> groups_to_learn(std::vector<traffic_group_ptr> groups,
                                               const name_list& names,
                                               const classifier_model& model) {
  std::erase_if(groups, [](const auto& group) {
    return group->opening_bytes.empty() || !group->flows.front().declared.name.empty();
  });
  std::erase_if(groups, [&](const auto& group) {
    if (names.empty())
      return classifier::classify(model, *group, {}).overall.confidence >=
             model.rule.early_threshold;
    return std::ranges::none_of(names,
                                [&](const auto& name) { return is_same_name(name, group->name); });
  });
  if (names.empty() && !groups.empty()) groups.resize(1);
  return groups;
}

std::vector<labelled_flow> flows_to_learn(const traffic_group& group, const std::string& path,
                                          const classifier_model& model) {
  constexpr std::size_t max_flows = 200;
  const auto verdicts = classifier::classify(model, group, {}).flows;
  // A known protocol may share the port. Its flows are only renamed if there are no others.
  const bool has_unknown = std::ranges::any_of(
      verdicts, [](const auto& answer) { return !answer.label && answer.segments_used > 0; });
  std::vector<labelled_flow> flows;
  for (std::size_t index = 0; index < verdicts.size() && flows.size() < max_flows; ++index) {
    if (group.flows[index].opening.empty() ||
        (has_unknown && verdicts[index].confidence >= model.rule.early_threshold))
      continue;
    auto& example = flows.emplace_back();
    example.capture = path;
    example.label = verdicts[index].label.value_or("");
    example.append(classifier::opening_of(group, group.flows[index]));
  }
  return flows;
}

result<own_name> learn(const std::string& name, const std::vector<std::string>& files,
                       invocation& call, const classifier_model& model, console& io) {
  std::vector<labelled_flow> examples;
  for (const auto& path : files) {
    const auto capture = read_capture(path, {.keeps_messages = false});
    if (!capture) return capture.error();
    if (!capture->report.problem.empty()) print_error(io, path + ": " + capture->report.problem);
    const auto groups = groups_to_learn(capture->groups, call.values("--group"), model);
    if (groups.empty())
      return error{errc::bad_input,
                   concat({path,
                           !call.has("--group") ? ": all its traffic has a name already"
                                                : ": it has no such group with payload",
                           "; choose with --group among ",
                           truncated(join(capture->groups, ", ",
                                          [](const auto& group) { return group->name; }),
                                     200)})};
    for (const auto& group : groups) {
      const auto flows = flows_to_learn(*group, path, model);
      examples.insert(examples.end(), flows.begin(), flows.end());
      call.text() << "  " << clean_text(path) << ": " << counted(flows.size(), "flow") << " of "
                  << clean_text(group->name) << '\n';
    }
  }
  auto learnt = classifier::learn_own_name(name, examples, model.ensemble);
  if (!learnt) return learnt;
  const auto recognised = std::ranges::count_if(examples, [&](const auto& flow) {
    return classifier::match_own_names({&*learnt, 1}, flow.view(), flow.label).has_value();
  });
  call.text() << clean_text(name) << ": recognises " << recognised << " of the "
              << counted(examples.size(), "flow") << " that it was taught\n";
  call.facts()["taught"][name] = {{"flows", examples.size()}, {"recognised", recognised}};
  return learnt;
}

error update_names(const fs::path& path, invocation& call, const classifier_model& model,
                   console& io) {
  const auto files = files_by_name(call);
  if (!files) return files.error();
  std::error_code unreachable;
  auto names =
      fs::exists(path, unreachable) ? classifier::load_own_names(path) : std::vector<own_name>();
  if (!names) return names.error();
  const auto remove = [&](const std::string& name) {
    return std::erase_if(*names, [&](const auto& entry) { return entry.name == name; }) > 0;
  };
  for (const auto& name : call.values("--remove"))
    if (!remove(name))
      return {errc::bad_config,
              concat({"--remove ", name, ": ", path.string(), " has no such name"})};
  for (const auto& [name, paths] : *files) {
    auto learnt = learn(name, paths, call, model, io);
    if (!learnt) return learnt.error();
    if (remove(name)) call.text() << clean_text(name) << ": this replaces what was taught before\n";
    names->push_back(*std::move(learnt));
  }
  fs::create_directories(path.parent_path(), unreachable);  // Then it cannot be written either.
  if (auto error = write_whole_file(path, classifier::encode_own_names(*names), 0600)) return error;
  call.facts().update({{"file", path.string()}, {"names", nlohmann::json::array()}});
  for (const auto& entry : *names) call.facts()["names"].push_back(entry.name);
  call.text() << clean_text(path.string()) << ": "
              << (names->empty() ? "no names" : clean_text(join(*names, ", ", &own_name::name)))
              << '\n';
  return {};
}

error teach(invocation& call, console& io) {
  auto settings = load_settings(call.requested_settings(), io);
  if (!settings) return settings.error();
  const auto configured = std::exchange(settings->values.models.names, {});
  const auto path = configured.empty()
                        ? default_names_file(io)
                        : fs::path(settings->values.config_folder) / "models" / configured;
  if (path.empty())
    return {errc::bad_config, "there is no home folder for the names; give --names FILE"};
  for (const auto& warning : detail::model_warnings(settings->values)) print_error(io, warning);
  const auto model = detail::configured_classifier_model(settings->values);
  if (!model) return model.error();
  if (*model == nullptr)
    return {errc::bad_config, "own names need a classifier model, but models.classifier is empty"};
  return update_names(path, call, **model, io);
}

}  // namespace

exit_code teach_names_command(invocation& call, console& io) {
  const auto error = teach(call, io);
  if (error) call.facts() = nullptr;
  throw_if(error, error.code == errc::bad_input ? exit_code::bad_input : exit_code::usage);
  return exit_code::done;
}

}  // namespace troupe::cli
