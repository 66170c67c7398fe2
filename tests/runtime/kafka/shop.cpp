// The program of feed_test.py: services of a user that are fed from topics.

#include <troupe/kafka.hpp>
#include <troupe/module.hpp>
#include <troupe/program.hpp>
#include <troupe/tracing.hpp>

#include <filesystem>
#include <thread>

namespace {

troupe::result<std::string> confirm_order(const std::string& order,
                                          const troupe::call_context& call) {
  if (std::filesystem::exists("closed")) return troupe::error{troupe::errc::unavailable, "closed"};
  if (order == "stuck") return troupe::error{troupe::errc::unavailable, "not now"};
  while (order == "slow" && call.remaining() > -std::chrono::milliseconds(50))
    std::this_thread::yield();
  if (order == "crash") throw std::runtime_error("dropped it");
  if (order.starts_with("bad")) return troupe::error{troupe::errc::bad_input, "no such item"};
  return order + " confirmed";
}

class fed_shop : public troupe::node_module {
 public:
  explicit fed_shop(const troupe::module_context& node)
      : kafka_(node.find<troupe::kafka_handle>()) {}

  void add_services(troupe::group& services) override {
    const auto orders =
        services.add_function("orders",
                              [](const std::string& order, troupe::call_context& call) {
                                return confirm_order(order, call);
                              },
                              {.workers = 3, .blocking = true});
    troupe::kafka_feed_options options{
        .topic = "orders", .output_topic = "confirmations", .recall = 10'000};
    if (std::filesystem::exists("impatient")) {
      options.deadline = std::chrono::seconds(1);
      options.attempts = 2;
    }
    kafka_.feed(orders, options);
    if (std::filesystem::exists("stock")) add_stock(services);
    if (!std::filesystem::exists("squares")) return;
    kafka_.feed(
        services.add_function("squares", [](const int& number) { return number * number; }),
        {.topic = "numbers", .group = "squares", .output_topic = "squares"},
        [](const troupe::kafka_record& record) { return std::stoi(record.value); },
        [](int square) {
          return square > 0 ? std::optional(std::to_string(square)) : std::nullopt;
        });
  }

 private:
  void add_stock(troupe::group& services) {
    const auto stock = services.add_function(
        "stock", [](const std::optional<std::string>& count) { return count.value_or("unknown"); });
    kafka_.feed(
        stock, {.topic = "counts", .group = "stock", .output_topic = "stock"},
        [](const troupe::kafka_record& record) {
          return record.is_deletion ? std::nullopt : std::optional(record.value);
        },
        std::identity(), [](const std::string& count) { return count == "0"; });
    kafka_.feed(services.add_function("audit", [](const std::string& count) { return count; }),
                {.topic = "counts", .group = "audit"});
  }

  troupe::kafka_handle& kafka_;
};

}  // namespace

int main(int count, char** arguments) {
  return troupe::run_program({.name = "shop",
                              .description = "Confirms orders.",
                              .modules = {troupe::define_module<fed_shop>("shop").needs("kafka"),
                                          troupe::kafka_module(), troupe::tracing_module()}},
                             count, arguments);
}
