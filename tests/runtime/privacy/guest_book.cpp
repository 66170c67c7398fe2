// A user's program that keeps what its guests send in each kind of place, for modules_test.py.

#include <troupe/alerts.hpp>
#include <troupe/dead_letters.hpp>
#include <troupe/jobs.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/privacy.hpp>
#include <troupe/program.hpp>
#include <troupe/redis.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/tracing.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe::privacy {
namespace {

using greeting = google::protobuf::BytesValue;

template <char Mark>
struct greeter {
  greeting operator()(const greeting& request, call_context& context) const {
    context.span("greet").set("guest", request.value());
    greeting response;
    response.set_value(request.value() + Mark);
    return response;
  }
};

class guest_book final : public node_module {
 public:
  explicit guest_book(const module_context& node) : node_(node) {}

  void add_services(group& services) override {
    greeters_ = {
        services.add<greeter<'!'>>("cached", {.cache = {.time_to_live = std::chrono::hours(1),
                                                        .tier = cache_tier::hybrid}}),
        services.add<greeter<'!'>>("shadowed", {.shadow = safe_to_shadow<greeting, greeting>()})};
    services.add_version<greeter<'?'>>("shadowed", "2.0");
    const stored_dead_letters<std::string> letters(services, "mail", node_.find<durable_store>());
    const auto deliver = [](const std::string& /*card*/, const item_info& info) {
      return info.replays == 2 ? error{} : error{errc::bad_input, "nobody is at home"};
    };
    add_pipeline(services, "mail", letters.with_replays(mail_.source()),
                 pipeline_stages<std::string>(), sink_function<std::string>(deliver), {},
                 letters.sink());
  }

  [[nodiscard]] std::vector<http_route> routes() override {
    return {{.method = "POST",
             .path = "/visit",
             .name = "visit",
             .description = "Greets a guest.",
             .access = http_access::local,
             .parameters = {{"by", "With it, the guest sends mail instead."}},
             .request_body = {{}},
             .handler = [this](const http_request& request, const http_responder& respond) {
               const error problem =
                   request.parameter("by") ? mail_.offer(request.body) : visit(request.body);
               respond(problem ? error_response(problem) : http_response{.body = "{}"});
             }}};
  }

 private:
  [[nodiscard]] error visit(const std::string& guest) const {
    greeting request;
    request.set_value(guest);
    for (const auto& each : greeters_) {
      if (const auto response = each.call(request, std::chrono::seconds(50)); !response)
        return response.error();
    }
    if (auto problem =
            node_.find<alerts_handle>().raise({.name = "visit", .labels = {{"guest", guest}}}))
      return problem;
    return node_.find<durable_store>().audit({guest, "visit", guest + " has come"});
  }

  module_context node_;
  std::vector<service<greeting, greeting>> greeters_;
  pipeline_inlet<std::string> mail_{200};
};

module_definition guest_book_module() {
  return define_module<guest_book>("guests")
      .needs("alerts")
      .needs("rollouts")
      .tables({"visits", "remarks", "forgotten"}, {{R"(
          CREATE TABLE visits (id BIGINT PRIMARY KEY, record TEXT, time_ms BIGINT);
          CREATE TABLE remarks (visit BIGINT REFERENCES visits ON DELETE CASCADE, author TEXT, remark TEXT,
                                PRIMARY KEY (visit, author));
          CREATE TABLE forgotten (remark TEXT))"}})
      .keeps({{.name = "visits",
               .holds = "guests",
               .key = {"id"},
               .columns = {{"record", data_form::json, on_erasure::remove_row}},
               .time_column = "time_ms",
               .retention = std::chrono::days(10)},
              {.name = "remarks",
               .holds = "authors",
               .kept = "with the visit",
               .key = {"visit", "author"},
               .columns = {{"author", data_form::user}, {"remark"}}}});
}

}  // namespace
}  // namespace troupe::privacy

int main(int argc, char** argv) {
  using namespace troupe;
  return run_program({.name = "troupe",
                      .description = "A guest book.",
                      .modules = {privacy::guest_book_module(),
                                  {privacy_module(), privacy_commands},
                                  {jobs_module(), jobs_commands},
                                  {store_module(), store_commands},
                                  {rollouts_module(), rollouts_commands},
                                  alerts_module(),
                                  dead_letters_module(),
                                  tracing_module(),
                                  redis_module()}},
                     argc, argv);
}
