// The user's compiler builds this program, because GCC 12 would destroy these attributes twice if they owned their texts.
#include <troupe/actors.hpp>
#include <troupe/node.hpp>

#include <iostream>

namespace {

struct echo {
  std::string operator()(int /*unused*/, troupe::call_context& context) const {
    return context.attributes().caller + "/" + context.attributes().idempotency_key + " ";
  }
};

struct front {
  troupe::task<std::string> operator()(int number) const {
    const std::stop_source source;
    const auto receipt = std::make_shared<troupe::call_receipt>();
    const troupe::call_attributes named{.caller = "named"};
    const auto first =
        co_await target.with_attributes({.idempotency_key = std::to_string(number)}).call(number);
    const auto second =
        co_await target
            .with_attributes(
                {.caller = "billing", .cancel = source.get_token(), .receipt = receipt})
            .call(number);
    const auto third = co_await target.with_attributes(named).call(number);
    co_return first&& second&& third ? *first + *second + *third : "a call has failed";
  }

  troupe::actor_ref<echo> target;
};

}  // namespace

int main() {
  troupe::node node;
  const auto target = node.add_keyed<echo>("echoes").for_key("a");
  const auto fronts = node.add_workers("front", [target](auto&) { return front{target}; });
  const auto response = fronts.call(7, std::chrono::minutes(1));
  std::cout << (response ? *response : response.error().text) << '\n';
}
