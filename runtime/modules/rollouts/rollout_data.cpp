#include "runtime/modules/rollouts/rollout_data.hpp"

#include <troupe/support/text.hpp>

#include "runtime/modules/rollouts/rollouts_module.hpp"
#include "runtime/modules/rollouts/split_router.hpp"

namespace troupe::rollouts {
namespace {

constexpr const char* kept_examples = "examples of shadows";

std::string whole_text(const shadow_example& example) {
  return concat({example.request, "\n", example.primary, "\n", example.shadow});
}

bool is_about(const data_subject* subject, const shadow_example& example) {
  return subject->occurs_in_bytes(whole_text(example));
}

// The keys of an answer can be data. Returns whether anything was erased.
bool erase_from_tally(const data_subject* subject, step_tally& tally) {
  const auto names_subject = [&](const auto& field) {
    return subject->occurs_in_bytes(field.first);
  };
  return std::erase_if(tally.shadow.examples, std::bind_front(is_about, subject)) +
             std::erase_if(tally.answers.fields, names_subject) >
         0;
}

class example_holder final : public personal_data_holder {
 public:
  explicit example_holder(rollouts_module& owner) : owner_(owner) {}

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::vector<personal_record> records;
    for (const auto& [service, tally] : owner_.versions().own_tallies()) {
      for (const shadow_example& example : tally.shadow.examples) {
        if (is_about(&subject, example)) records.push_back({kept_examples, whole_text(example)});
      }
      for (const auto& [path, arms] : tally.answers.fields) {
        if (subject.occurs_in_bytes(path)) records.push_back({kept_examples, path});
      }
    }
    return records;
  }

  // The keeper may have written its examples after the table was erased, so they are replaced.
  [[nodiscard]] error erase_data(const data_subject& subject) override {
    version_table& versions = owner_.versions();
    bool has_had_examples = false;
    for (const auto& [service, tally] : versions.own_tallies()) {
      has_had_examples |=
          tally.shadow.different + tally.shadow.failed > 0 || !tally.answers.fields.empty();
      if (const auto router = versions.router_of(service))
        router->split().erase_from_tallies(std::bind_front(erase_from_tally, &subject));
    }
    const auto replace = [&](sql_connection& connection) {
      for (const auto& [service, tally] : versions.own_tallies())
        write_tally(connection, service, versions.node().id, tally);
    };
    error problem = has_had_examples ? owner_.store().transaction(replace) : error{};
    owner_.follower().catch_up();
    return problem;
  }

 private:
  rollouts_module& owner_;
};

void erase_examples(sql_connection& connection, const data_subject& subject) {
  for (const auto& row : connection.execute("SELECT service, node, record FROM rollout_tallies")) {
    auto tally = decode<step_tally>(row.at(2));
    if (erase_from_tally(&subject, tally)) write_tally(connection, row[0], row[1], tally);
  }
}

// The tenant ann-lee is not ann.
void erase_tenants(sql_connection& connection, const data_subject& subject) {
  const auto is_subject = [&](const std::string& tenant) {
    return subject.address_bytes().empty() ? tenant == subject.text() : subject.occurs_in(tenant);
  };
  for (const auto& [name, stored] : read_gates(connection)) {
    gate_rule rule = stored;
    std::erase_if(rule.allowed, is_subject);
    std::erase_if(rule.denied, is_subject);
    rule.reason = subject.redact(rule.reason);
    if (rule != stored) write_gate(connection, name, rule);
  }
}

}  // namespace

std::vector<data_declaration> data_declarations() {
  const char* examples = "requests that a shadow has answered differently, and the keys of answers";
  const char* until_next = "until the next rollout of the service";
  return {{.name = "rollout_head"},
          {.name = "rollout_plans"},
          {.name = "rollout_nodes"},
          {.name = "rollout_rewards"},
          {.name = "rollout_gates",
           .holds = "allowed and denied tenants, and reasons",
           .kept = "until the gate is removed",
           .key = {"name"},
           .columns = {{"record", data_form::json}},
           .erase = erase_tenants},
          {.name = "rollout_tallies",
           .holds = examples,
           .kept = until_next,
           .key = {"service", "node"},
           .columns = {{"record", data_form::bytes}},
           .erase = erase_examples},
          {.name = "rollout_people",
           .holds = "who has given commands",
           .kept = "until they are erased",
           .key = {"name"},
           .columns = {{"name", data_form::user, on_erasure::remove_row}},
           .audit_alias = "pseudonym"},
          {.name = kept_examples,
           .medium = data_medium::memory,
           .holds = examples,
           .kept = until_next,
           .holder = [](const module_context& node) {
             return std::make_unique<example_holder>(node.find<rollouts_module>());
           }}};
}

}  // namespace troupe::rollouts
