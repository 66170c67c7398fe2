#pragma once

// What a module declares in one place. `define_module` of <troupe/module.hpp> begins a declaration, and
// docs/guides/modules.md is the guide.

#include <troupe/command.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/settings.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace caf {
class actor_system_config;
}  // namespace caf

namespace troupe {

struct data_declaration;  // <troupe/personal_data.hpp>
struct restore_rules;     // <troupe/restore.hpp>

/// One step in the history of a module's tables. A step that was released is never changed; the next
/// one is added behind it.
struct migration {
  std::string sql;              // statements for both engines
  std::string sqlite = {};      // what SQLite executes after them
  std::string postgresql = {};  // the same for PostgreSQL
  // Programs that do not know this step work with its result, so they may still start. That allows an
  // upgrade node by node, and the way back.
  bool keeps_older_programs = false;
};

/// A tab of the node's page. Each file is served as /page/NAME without a token, and ends in .html, .js,
/// .css or .svg. `<id>.html` is the content of the tab; the page also loads `<id>.js` and `<id>.css` if
/// they are among the files. The texts are not copied.
struct page_tab {
  std::string id;  // in a-z, 0-9 and _; the address of the tab is /#id
  std::string title;
  std::map<std::string_view, std::string_view> files;
};

/// A rule for alerts with the fields that it has in a configuration file (docs/guides/alerts.md), where users
/// can change or disable it. Its texts must be literals.
struct alert_declaration {
  std::string_view name;
  std::string_view meaning;
  std::vector<std::pair<std::string_view, std::string_view>> values;
  // A whole rule of this name from the user or another module replaces it. Set it for a rule that a
  // later version of a module adds, since its name may be in use.
  bool yields = false;
};

struct module_declaration {
  std::string name;
  std::vector<config_key> keys = {};
  std::vector<objective_declaration> objectives = {};
  std::vector<std::string> needs = {};
  std::vector<std::string> uses = {};
  std::vector<std::string> tables = {};
  std::vector<migration> migrations = {};
  std::vector<page_tab> tabs = {};
  std::vector<command> commands = {};
  // Each gets the constructed module.
  std::vector<std::function<interceptor_definition(node_module&)>> interceptors = {};
  // The services of any program rest on it, so it starts before all other modules and stops after them.
  bool is_foundation = false;
  // Loads further modules of CAF, before the node has an actor system. May be empty.
  std::function<void(const options&, caf::actor_system_config&)> extend_system = {};
  // It leaves the store alone until it has something to keep, and reports the store's problems itself.
  bool uses_store_on_demand = false;
  std::vector<alert_declaration> alerts = {};  // They act in a node with `alerts_module`.
  std::vector<std::shared_ptr<const data_declaration>> data = {};
  std::shared_ptr<const restore_rules> restore = {};  // what `store restore` must not undo
  // Only for the modules of this project: the names that a release adds to them yield to the program's own.
  bool is_built_in = false;
};

/// The declarations of those modules that have one. They are valid while the definitions are.
[[nodiscard]] inline std::vector<const module_declaration*> declarations_of(
    const std::vector<module_definition>& modules) {
  std::vector<const module_declaration*> out;
  for (const module_definition& module : modules) {
    if (module.declaration) out.push_back(module.declaration.get());
  }
  return out;
}

[[nodiscard]] inline bool has_module(const std::vector<module_definition>& modules,
                                     std::string_view name) {
  return std::ranges::count(declarations_of(modules), name, &module_declaration::name) > 0;
}

/// Collects the declaration of a module of the class `Module`. A node checks it when it starts, and
/// throws std::runtime_error if it is invalid or contradicts that of another module.
template <class Module>
class module_builder {
 public:
  module_builder(std::string name, module_definition definition)
      : declaration_{.name = std::move(name)}, definition_(std::move(definition)) {}

  /// Keys of the configuration, see <troupe/settings.hpp>.
  module_builder& settings(const std::vector<config_key>& keys) {
    declaration_.keys.insert(declaration_.keys.end(), keys.begin(), keys.end());
    return *this;
  }
  /// The module of this name must be in the node. It is constructed and started first, and stopped later.
  module_builder& needs(std::string module) {
    declaration_.needs.push_back(std::move(module));
    return *this;
  }
  /// The same for a module that may be missing.
  module_builder& uses(std::string module) {
    declaration_.uses.push_back(std::move(module));
    return *this;
  }
  /// The names of its tables in the store, and all steps that lead to them. It then needs "store".
  module_builder& tables(const std::vector<std::string>& names,
                         const std::vector<migration>& history) {
    declaration_.tables.insert(declaration_.tables.end(), names.begin(), names.end());
    declaration_.migrations.insert(declaration_.migrations.end(), history.begin(), history.end());
    return needs("store");
  }
  /// Says which personal data its tables and other places hold, and for how long. Needs
  /// <troupe/personal_data.hpp>.
  template <class Declaration = data_declaration>
  module_builder& keeps(const std::vector<Declaration>& places) {
    for (const Declaration& place : places) {
      declaration_.data.push_back(std::make_shared<const Declaration>(place));
    }
    return *this;
  }
  module_builder& objective(objective_declaration watched) {
    declaration_.objectives.push_back(std::move(watched));
    return *this;
  }
  module_builder& alert(alert_declaration rule) {
    declaration_.alerts.push_back(std::move(rule));
    return *this;
  }
  module_builder& tab(page_tab added) {
    declaration_.tabs.push_back(std::move(added));
    return *this;
  }
  module_builder& command(troupe::command added) {
    declaration_.commands.push_back(std::move(added));
    return *this;
  }

  /// Offers an interceptor to each service and stage of the node, like `interceptor_of`. If its constructor
  /// takes a `Module&`, alone or after an `interceptor_context`, it gets the module.
  template <class Interceptor>
  module_builder& interceptor(std::string name, int position = interceptor_position::standard) {
    declaration_.interceptors.push_back([name = std::move(name), position](auto& module) {
      if constexpr ((std::is_constructible_v<Interceptor, Module&> ||
                     std::is_constructible_v<Interceptor, const interceptor_context&, Module&>)) {
        return interceptor_of<Interceptor>(name, position, std::ref(dynamic_cast<Module&>(module)));
      } else {
        return interceptor_of<Interceptor>(name, position);
      }
    });
    return *this;
  }

  /// Only for this project, see `module_declaration::is_built_in`.
  module_builder& built_in() {
    declaration_.is_built_in = true;
    return *this;
  }

  /// For the members that have no function here.
  [[nodiscard]] module_declaration& declaration() noexcept { return declaration_; }

  // NOLINTNEXTLINE(google-explicit-constructor): a declaration is one expression
  operator module_definition() const {
    module_definition out = definition_;
    out.declaration = std::make_shared<const module_declaration>(declaration_);
    return out;
  }

 private:
  module_declaration declaration_;
  module_definition definition_;
};

}  // namespace troupe
