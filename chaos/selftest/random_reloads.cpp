// What docs/guides/operations.md promises about reloads: after any history of them, a node behaves as one that was
// started with the last settings and files that it has accepted.

#include <algorithm>
#include <set>

#include "chaos/selftest/operator_files.hpp"
#include "chaos/selftest/puppet.hpp"
#include "chaos/selftest/random_histories.hpp"
#include "chaos/selftest/reloaded_node.hpp"
#include "runtime/config/keys.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

class random_reload_run {
 public:
  random_reload_run(simulation& world, rng& random)
      : world_(world), random_(random), files_(random) {
    for (const auto& [name, values] : reloadable_)
      set(name, values[random_.below(values.size())], in_force_);
    in_force_.log.waiting_lines = 64;
    in_force_.http.enabled = true;
    in_force_.http.token_file = files_.path("a.token");
    if (random_.chance(0.3)) in_force_.http.address = "0.0.0.0";
    in_force_.chaos = {.allowed = random_.chance(0.8), .key_file = files_.path("chaos.key")};
    files_.write(in_force_.chaos.key_file, chaos_key);
    in_force_.supervision.max_restarts = in_force_.supervision.root_max_restarts = 1000;
    in_force_.supervision.shutdown_time = 1s * random_.between(1, 3);
    in_force_.objectives.clear();
    change_objectives(in_force_.objectives);
    tokens_ = files_.tokens_in(in_force_.http.token_file).value();
    wanted_ = in_force_;
    node_.emplace(world_, in_force_);
  }

  ~random_reload_run() { world_.resume(paused_domain); }

  void play() {
    for (int step = 0; step < 16; ++step) {
      edit();
      reload();
      compare_settings();
      compare_access();
      if (random_.chance(0.1)) {
        caf::anon_send_exit(supervisor(), caf::exit_reason::kill);
        world_.run_until(world_.now() + restart_time);
      }
      compare_objectives();
    }
    check_dead_node();
  }

 private:
  static constexpr simulation::domain paused_domain = 1;
  static constexpr duration restart_time = 11s;  // of a supervisor, at most
  static constexpr const char* chaos_key = "0123456789abcdef";

  enum class defect { none, unreadable, bad_value, small_buffers, log_file, stall, death };

  static void expect(bool holds, const char* rule) {
    if (!holds) throw std::runtime_error(concat({"it is not true that ", rule}));
  }
  static void set(std::string_view name, std::string_view value, options& settings) {
    expect(!assign(*find_key(name), value, settings), "a key takes its documented values");
  }
  [[nodiscard]] caf::actor supervisor() { return node_->core().parts().objectives->supervisor(); }

  void change_objectives(std::vector<objective>& objectives) {
    for (const auto* name : {"a", "ab", "c"}) {
      if (random_.chance(0.5)) continue;
      std::erase_if(objectives, [&](const objective& known) { return known.name == name; });
      if (random_.chance(0.3)) continue;
      objectives.push_back({.name = name,
                            .metric = {"troupe_ready", {}},
                            .of = {},
                            .threshold = 2,
                            .target = random_.chance(0.5) ? 0.9 : 0.99});
    }
  }

  /// The operator edits the files. Sometimes nothing changes, and sometimes all changes are taken back.
  void edit() {
    if (random_.chance(0.15)) return;
    if (random_.chance(0.15)) {
      wanted_ = node_->core().parts().settings;
      return;
    }
    for (const auto& [name, values] : reloadable_) {
      const bool is_about_files = name.starts_with("log") || name == "http.token_file";
      if (random_.chance(is_about_files ? 0.4 : 0.15))
        set(name, values[random_.below(values.size())], wanted_);
    }
    for (const auto& key : config_keys()) {
      if (reloadable_.contains(key.name) || !random_.chance(0.02)) continue;
      const auto change = []<class Value>(Value* value) {
        if constexpr (std::is_same_v<Value, std::string>)
          *value += "x";
        else if constexpr (std::is_same_v<Value, duration>)
          *value += 1s;
        else
          *value = *value == Value{} ? Value{1} : Value{};
      };
      std::visit(change, key.slot(wanted_));
    }
    // A key file alone would be a defect. With a certificate, both wait for the restart that TLS needs.
    if (wanted_.http.certificate_file.empty()) wanted_.http.key_file.clear();
    if (random_.chance(0.6)) change_objectives(wanted_.objectives);
    while (random_.chance(0.5)) files_.edit_tokens();
  }

  [[nodiscard]] defect random_defect() {
    // The library of the log waits 50 ms of real time for a file that it cannot open.
    if (random_.chance(0.03)) return defect::log_file;
    constexpr std::array others{defect::unreadable, defect::bad_value, defect::small_buffers,
                                defect::stall, defect::death};
    return random_.chance(0.4) ? others[random_.below(others.size())] : defect::none;
  }

  [[nodiscard]] result<reload_report> reload_with(defect flaw) {
    auto settings = wanted_;
    if (flaw == defect::bad_value) settings.rate_limit.clients = 0;
    if (flaw == defect::small_buffers) settings.http.body_limit_bytes = 2U << 20U;
    if (flaw == defect::log_file) settings.log.file = files_.path("chaos.key/log");
    // The supervisor of the monitors stalls or dies at any of the orders that the reload gives it.
    const auto victim = supervisor();
    node_->before_wait = [this, flaw, victim, orders = random_.below(3)]() mutable {
      if (orders-- != 0) return;
      if (flaw == defect::death) caf::anon_send_exit(victim, caf::exit_reason::kill);
      if (flaw != defect::stall) return;
      world_.assign(victim.id(), paused_domain);
      world_.pause(paused_domain);
    };
    const auto begin = world_.now();
    const error unreadable{errc::bad_config, "the file cannot be read"};
    result<reload_report> report = unreadable;
    node_->run([&] {
      report = node_->core().reload(flaw == defect::unreadable ? result<options>(unreadable)
                                                               : result<options>(settings));
    });
    expect(
        world_.now() == begin || world_.now() == begin + in_force_.supervision.shutdown_time + 1s,
        "a reload waits for a monitor for its shutdown time and a second");
    node_->before_wait = nullptr;
    world_.assign(victim.id(), 0);
    world_.resume(paused_domain);
    world_.run_until(world_.now() + (flaw == defect::death ? restart_time : 0s));
    return report;
  }

  void reload() {
    const auto flaw = random_defect();
    for (const auto& file : reloadable_.at("log.file")) std::filesystem::remove(file);
    const auto earlier_starts = node_->starts;
    const auto earlier_objectives = watched();
    const auto report = reload_with(flaw);
    const auto& token_file = wanted_.http.token_file;
    const bool is_created = files_.read_created_token(token_file);
    expect(!is_created || token_file == in_force_.http.token_file,
           "a reload creates no token file but the one in use");
    const auto tokens = files_.tokens_in(token_file);
    const bool is_valid = (flaw == defect::none || flaw >= defect::stall) && tokens &&
                          (!token_file.empty() || in_force_.http.address == "127.0.0.1");
    expect(metric("troupe_last_reload_successful") == (report ? 1 : 0),
           "the metrics say whether the last reload has succeeded");
    if (!is_valid) {
      expect(!report, "a reload with a defect fails");
      expect(flaw != defect::none || token_file != in_force_.http.token_file ||
                 std::filesystem::exists(token_file),
             "a reload replaces the token of the administrator if it was deleted");
      expect(node_->starts == earlier_starts, "a reload with a defect starts no actor");
      return;
    }
    auto expected = apply_keys();
    if (*tokens != tokens_)
      expected.changed.push_back(
          concat({"tokens: ", std::to_string(tokens->size()), " now valid"}));
    for (const auto& [token, owner] : tokens_) former_tokens_.push_back(token);
    tokens_ = *tokens;
    if (!report) {
      expect(flaw != defect::none && report.error().code == errc::unavailable,
             "a valid reload fails only if the monitors cannot be replaced");
      for (const auto& name : changed_objectives()) unsettled_.insert(name);
      return;
    }

    compare_report(*report, std::move(expected), earlier_objectives);
    const auto changed = changed_objectives();
    for (const auto& definition : wanted_.objectives) {
      const auto path = "sla/objective-" + definition.name;
      const int earlier = earlier_starts.contains(path) ? earlier_starts.at(path) : 0;
      expect(flaw == defect::death || unsettled_.contains(definition.name) ||
                 node_->starts[path] == earlier + (changed.contains(definition.name) ? 1 : 0),
             "a reload starts exactly the monitors of objectives that have changed");
    }
    in_force_.objectives = wanted_.objectives;
    unsettled_.clear();
  }

  /// Takes the wanted values of the reloadable keys over, and returns the report about all keys.
  reload_report apply_keys() {
    reload_report out;
    for (const auto& key : config_keys()) {
      const auto before = text_of(key, in_force_);
      const auto after = text_of(key, wanted_);
      if (before == after) continue;
      const bool applies = reloadable_.contains(key.name);
      (applies ? out.changed : out.needs_restart)
          .push_back(concat({key.name, ": ", before.empty() ? "none" : before, " -> ",
                             after.empty() ? "none" : after}));
      if (applies) set(key.name, after, in_force_);
    }
    return out;
  }

  [[nodiscard]] std::set<std::string> changed_objectives() const {
    std::set<std::string> names;
    for (const auto* list : {&in_force_.objectives, &wanted_.objectives}) {
      for (const auto& definition : *list) {
        if (std::ranges::count(in_force_.objectives, definition) !=
            std::ranges::count(wanted_.objectives, definition))
          names.insert(definition.name);
      }
    }
    return names;
  }

  void compare_report(reload_report report, reload_report expected,
                      const std::vector<objective>& earlier) const {
    auto names = changed_objectives();
    names.insert(unsettled_.begin(), unsettled_.end());
    for (const auto& name : names) {
      const auto after = std::ranges::find(wanted_.objectives, name, &objective::name);
      const bool has_run = std::ranges::count(earlier, name, &objective::name) > 0;
      const bool is_wanted = after != wanted_.objectives.end();
      if (!has_run && !is_wanted) continue;
      const auto line = concat({"objectives.", name, ": ",
                                !is_wanted ? "removed"
                                : has_run  ? "begins anew as "
                                           : "added as ",
                                is_wanted ? describe(*after) : ""});
      // A reload that failed may already have made this change.
      if (!unsettled_.contains(name) || std::ranges::count(report.changed, line) > 0)
        expected.changed.push_back(line);
    }
    std::ranges::sort(report.changed);
    std::ranges::sort(expected.changed);
    compare_with_model("the changes of a reload", join(report.changed, "; "),
                       join(expected.changed, "; "));
    compare_with_model("the changes that need a restart", join(report.needs_restart, "; "),
                       join(expected.needs_restart, "; "));
  }

  [[nodiscard]] double metric(const std::string& name) {
    const auto text = node_->core().node_metrics().text();
    const auto line = text.find(concat({"\n", name, " "}));
    if (line == std::string::npos) throw std::runtime_error("the metric " + name + " is missing");
    return std::stod(text.substr(line + name.size() + 2));
  }

  void compare_settings() {
    for (const auto& key : config_keys()) {
      compare_with_model(key.name, text_of(key, node_->module_settings), text_of(key, in_force_));
    }
    for (const auto& file : reloadable_.at("log.file")) {
      expect(std::filesystem::exists(file) == (file == in_force_.log.file),
             "each reload reopens the log, in the last file that was accepted");
    }
    const auto& levels = reloadable_.at("log.level");
    const auto lowest = std::ranges::find(levels, in_force_.log.level) - levels.begin();
    for (int level = 0; level <= static_cast<int>(log_level::error); ++level) {
      expect(node_->core().parts().log.wants(static_cast<log_level>(level)) == (level >= lowest),
             "the log has the last level that was accepted");
    }
    expect(metric("troupe_http_max_connections") == in_force_.http.max_connections,
           "the server has the last limits that were accepted");
  }

  void compare_access() {
    auto candidates = std::exchange(former_tokens_, {});
    for (const auto& file : reloadable_.at("http.token_file")) {
      for (const auto& [token, owner] : files_.tokens_in(file).value_or(tokens_))
        candidates.push_back(token);
    }
    for (const auto& token : candidates) {
      const auto needed = static_cast<http_access>(random_.between(2, 4));
      const auto reply = node_->get(concat({"/", to_string(needed)}),
                                    concat({"Authorization: Bearer ", token, "\r\n"}));
      const auto found = tokens_.find(token);
      compare_with_model("the response to a token",
                         reply.status == 200 ? reply.body : std::to_string(reply.status),
                         found == tokens_.end()        ? "401"
                         : found->second.role < needed ? "403"
                                                       : found->second.name);
    }
    const std::string key = chaos_key;
    const std::array shown{key, key, key + "0", key.substr(0, 15), "x" + key.substr(1)};
    const auto& candidate = shown[random_.below(shown.size())];
    const bool is_local = in_force_.http.trust_loopback && in_force_.http.address == "127.0.0.1";
    expect(node_->get("/v1/chaos", concat({"X-Chaos-Key: ", candidate, "\r\n"})).status ==
               (!is_local                                     ? 401
                : in_force_.chaos.allowed && candidate == key ? 200
                                                              : 403),
           "/v1/chaos needs a local client and the key of the start");
  }

  [[nodiscard]] std::vector<objective> watched() {
    std::vector<objective> out;
    for (const auto& status : node_->core().objectives()) out.push_back(status->definition);
    return out;
  }

  void compare_objectives() {
    auto actual = watched();
    auto expected = in_force_.objectives;
    for (auto* list : {&actual, &expected})
      std::erase_if(*list, [&](const objective& each) { return unsettled_.contains(each.name); });
    const auto text = [](std::vector<objective> list) {
      std::ranges::sort(list, {}, &objective::name);
      return join(list, "; ", [](const objective& each) {
        return concat({each.name, " ", describe(each)});
      });
    };
    compare_with_model("the objectives of a node", text(actual), text(expected));
    if (!unsettled_.empty()) return;
    tree_snapshot tree;
    node_->run([&] { tree = node_->core().snapshot(); });
    const auto is_monitor = [](const tree_entry& entry) {
      return entry.path.starts_with("sla/objective-");
    };
    expect(std::ranges::count_if(tree.entries, is_monitor) == std::ssize(expected),
           "each objective has exactly one monitor");
    if (!random_.chance(0.2)) return;
    const auto earlier = node_->core().objectives();
    world_.run_until(world_.now() + 12s);
    const auto later = node_->core().objectives();
    expect(std::ranges::equal(earlier, later,
                              [](const auto& before, const auto& after) {
                                return after->samples > before->samples;
                              }),
           "each objective gets samples");
  }

  void check_dead_node() {
    for (const int status : {200, 503}) {
      for (const auto* probe : {"/health/live", "/health/ready", "/healthz", "/readyz"})
        expect(node_->get(probe).status == status, "probes fail exactly if the tree has ended");
      caf::anon_send_exit(node_->core().tree().root(), caf::exit_reason::kill);
      world_.settle();
    }
  }

  simulation& world_;
  rng& random_;
  operator_files files_;
  const values_by_key reloadable_ = reloadable_values(files_);
  options wanted_;    // what the operator has written
  options in_force_;  // what the node has accepted
  operator_files::owner_map tokens_;
  std::vector<std::string> former_tokens_;  // those before the last reload
  std::set<std::string> unsettled_;         // objectives that a reload has failed to replace
  std::optional<reloaded_node> node_;
};

}  // namespace

simulation_report play_random_reloads(const simulation_options& options) {
  simulation_report report;
  if (options.seed % 2 == 0) return report;  // It takes as long as all other histories together.
  simulation world(options.seed);
  rng random(options.seed ^ 0x2e10ad);
  try {
    random_reload_run(world, random).play();
  } catch (const std::exception& problem) {
    report.violations.emplace_back(problem.what());
  }
  report.events = world.log().events();
  return report;
}

}  // namespace troupe::chaos
