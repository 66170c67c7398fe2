#include <troupe/jobs.hpp>
#include <troupe/keeper.hpp>
#include <troupe/privacy.hpp>
#include <troupe/published.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/privacy/after_restore.hpp"
#include "runtime/modules/privacy/compliance.hpp"
#include "runtime/modules/privacy/erasure_marks.hpp"
#include "runtime/modules/privacy/operations.hpp"
#include "runtime/modules/privacy/order_follower.hpp"
#include "runtime/modules/privacy/row_changes.hpp"
#include "runtime/shared/confinement.hpp"
#include "runtime/shared/warnings_holder.hpp"

namespace troupe::privacy {
namespace {

constexpr const char* service_caches = "caches of services";

/// The routes, the worker "services/privacy" that follows orders, and the job "retention". As a holder it stands for
/// the caches of services, which belong to no module.
class privacy_node final : public node_module, public personal_data_holder, public privacy_handle {
 public:
  explicit privacy_node(const module_context& node)
      : node_(node),
        database_(node.find<durable_store>()),
        data_(node.parts.settings, node.declarations(), is_confined(node.parts),
              key_warning_in(node.parts.log)),
        settings_(node.parts.settings) {
    // The node of `jobs run` has only the declarations of most modules, and keeps nothing.
    if (!node.settings<job_settings>().is_command)
      order_follower::prepare(followed_.emplace(node, data_));
    if (auto* jobs = node.find_if_present<jobs_handle>()) {
      jobs->schedule(
          "30 3 * * *", "retention", [this](const job_run& run) { return expire(run); },
          {.description =
               "Deletes personal data whose time is over, unless a legal hold covers them",
           .is_needed = [database = database_] { return database.exists(); }});
    }
  }

  [[nodiscard]] std::vector<http_route> routes() override {
    std::vector<http_route> all;
    for (const privacy_operation& operation : privacy_operations())
      all.push_back(route_of(operation));
    all.push_back({.path = "/v1/compliance",
                   .name = "privacy",
                   .description = "Checks this node against criteria of SOC 2, with evidence.",
                   .access = http_access::admin,
                   .handler = [this](const http_request&, const http_responder& respond) {
                     respond({.body = json_text(compliance_report(inspect()))});
                   }});
    return all;
  }

  void add_services(group& services) override {
    if (!followed_) return;
    followed_->name = node_.name();
    for (node_module* module : node_.modules()) {
      if (auto* holder = dynamic_cast<personal_data_holder*>(module))
        followed_->holders.push_back(holder);
    }
    for (const data_declaration* data : data_.all()) {
      if (data->holder)
        followed_->holders.push_back(own_holders_.emplace_back(data->holder(node_)).get());
    }
    follower_.start(
        node_, services, "privacy",
        {.period = order_follower::period, .first_after = std::chrono::milliseconds(20)},
        [this](worker_context& context) { return order_follower(*followed_, context.timers); });
    node_.find<store_watcher>().watch("SELECT max(number) FROM privacy_orders", follower_);
    node_.find<store_presence>().join(
        [this](sql_connection& connection) { followed_->write_heartbeat(connection); });
  }

  void reload(const options& settings) override { settings_.set(settings); }

  [[nodiscard]] std::vector<component_health> health_report() const override {
    const auto progress = followed_ ? followed_->progress.get() : nullptr;
    if (!progress || progress->failed.empty()) return {};
    return {{"privacy", health::degraded,
             concat({"an erasure is not finished: ", progress->failed.front().problem})}};
  }

  // A store that hangs must not delay the stop.
  void prepare_stop(time_point /*until*/) override {
    is_stopping_ = true;
    if (followed_) followed_->is_leaving = true;
    if (database_.exists() && database_.status().problem.empty())
      static_cast<void>(follower_.call(leave_notice{}, std::chrono::seconds(1)));
  }

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::vector<personal_record> records;
    for (const std::string& bytes : node_.cached_responses()) {
      if (subject.occurs_in_bytes(bytes)) records.push_back({service_caches, clean_text(bytes)});
    }
    return records;
  }

  [[nodiscard]] error erase_data(const data_subject& /*subject*/) override {
    node_.empty_caches();
    return {};
  }

  [[nodiscard]] result<erased_subjects> read_erasures() const override {
    if (!database_.exists()) return erased_subjects{};
    const auto marks = database_.select<erasure_mark>(R"(
        SELECT erasure, time_ms, salt, digest, name_bytes, address_bytes, capitals, fingerprint, is_complete
        FROM privacy_erasures)");
    if (!marks) return marks.error();
    return subjects_of_marks(*marks, data_.pseudonyms());
  }

 private:
  [[nodiscard]] inspected_node inspect() const {
    return {.database = database_,
            .data = data_,
            .settings = *settings_.get(),
            .components = node_.health_report(),
            .objectives = node_.objectives(),
            .now_ms = node_.wall_time().time_since_epoch() / std::chrono::milliseconds(1)};
  }

  // The subject is the body, because proxies log the query. The work goes on if the client leaves.
  [[nodiscard]] http_route route_of(const privacy_operation& operation) const {
    const auto handle = [this, &operation](const http_request& request,
                                           const http_responder& respond) {
      const result<json> outcome =
          operation.execute({.database = database_,
                             .data = data_,
                             .argument = request.body,
                             .user = request.user,
                             .reason = std::string(request.parameter("reason").value_or("")),
                             .should_stop = [this] { return is_stopping_.load(); },
                             .clock = node_.actors.clock(),
                             .is_in_node = true});
      respond(outcome ? http_response{.body = json_text(*outcome)}
                      : error_response(outcome.error()));
    };
    http_route route{.path = concat({"/v1/privacy/", operation.name}),
                     .name = "privacy",
                     .description = concat({operation.description, "."}),
                     .access = http_access::admin,
                     .max_time = search_timeout,
                     .handler = handle,
                     .is_traced = false};
    if (operation.argument == nullptr) return route;
    route.method = "POST";
    route.description += concat({" The body is ", operation.argument, "."});
    route.request_body = {{.type = "text/plain"}};
    route.decompresses = [](const http_request&) { return true; };
    if (operation.is_audited())
      route.parameters = {{.name = "reason", .description = "For the audit log."}};
    return route;
  }

  [[nodiscard]] error expire(const job_run& run) const {
    const changed_rows changed =
        expire_rows(database_.with_timeout(search_timeout), data_, *node_.actors.clock(),
                    [&] { return run.should_stop(); });
    std::vector<std::string> notes;
    notes.reserve(changed.counts.size() + changed.held.size());
    for (const auto& [table, rows] : changed.counts)
      notes.push_back(concat({table, ": ", std::to_string(rows), " deleted"}));
    for (const auto& [table, keys] : changed.held)
      notes.push_back(concat({table, ": ", std::to_string(keys.size()), " held"}));
    run.note(notes.empty() ? "nothing has expired" : join(notes, "; "));
    if (!changed.counts.empty())
      throw_if(database_.audit({"", "privacy retention", join(notes, "; ").substr(0, 1000)}));
    return changed.problems.empty() ? error{}
                                    : error{errc::unavailable, join(changed.problems, "; ")};
  }

  const module_context node_;
  const durable_store database_;
  const catalog data_;
  std::vector<std::unique_ptr<personal_data_holder>> own_holders_;
  std::optional<followed_node> followed_;
  keeper<follower_message> follower_;
  std::atomic<bool> is_stopping_ = false;
  published<options> settings_;
};

std::vector<config_key> privacy_keys() {
  using namespace keys;
  return {number("privacy.retention_days", &privacy_settings::retention_days, 0, 36'500,
                 "by table, the days after which its rows are deleted, such as {learning_findings: "
                 "90}; 0 is for ever; alerts.keep_history still applies"),
          text("privacy.pseudonym_key_file", &pseudonym_settings::key_file,
               "file with a secret of 16 to 1,024 characters; findings and alerts then have "
               "pseudonyms in place of addresses"),
          time("privacy.wait", &privacy_settings::wait, 100 * ms, 600 * second,
               "how long an export or erasure waits for a running node"),
          time("privacy.max_backup_age", &privacy_settings::max_backup_age, second, 2400 * hour,
               "the compliance report fails if the last backup is older")
              .reloadable()};
}

}  // namespace
}  // namespace troupe::privacy

troupe::module_definition troupe::privacy_module() {
  auto module = define_module<privacy::privacy_node>("privacy")
                    .built_in()
                    .settings(privacy::privacy_keys())
                    .uses("cluster")
                    .uses("jobs")
                    .tables({"privacy_orders", "privacy_replies", "privacy_nodes", "privacy_holds",
                             "privacy_blocked", "privacy_audit_texts", "privacy_erasures"},
                            privacy::privacy_migrations())
                    .keeps(privacy::privacy_declarations())
                    .keeps({{.name = privacy::service_caches,
                             .medium = data_medium::memory,
                             .holds = "whatever the services respond",
                             .kept = "until their max_entries are full"},
                            {.name = detail::latest_warnings_name,
                             .medium = data_medium::memory,
                             .holds = "whatever warnings and exceptions quote",
                             .kept = "until newer lines displace them",
                             .holder = detail::make_warnings_holder}});
  module.declaration().uses_store_on_demand = true;
  module.declaration().restore =
      std::make_shared<const restore_rules>(privacy::privacy_restore_rules());
  return module;
}
