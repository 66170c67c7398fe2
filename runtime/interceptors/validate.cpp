#include <troupe/validate.hpp>

#include <prometheus/counter.h>

#include <mutex>

#include "runtime/interceptors/chain.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

namespace {

class validating_interceptor final : public interceptors::request_check {
 public:
  validating_interceptor(const interceptor_context& context, any_rules rules,
                         validation_policy policy)
      : context_(context), rules_(std::move(rules)), policy_(std::move(policy)) {
    if (*rules_.request_type != *context.target.request_type) {
      throw std::invalid_argument("its rules are for another type of request");
    }
    if (*rules_.response_type != typeid(void) &&
        *rules_.response_type != *context.target.response_type) {
      throw std::invalid_argument("its rules are for another type of response");
    }
    for (const auto& rule : rules_.before) add_record(rule.subject, policy_.rejects);
    for (const auto& rule : rules_.resources) add_record(rule.limit.subject(), policy_.rejects);
    for (const auto& rule : rules_.after) add_record(rule.subject, false);
  }

  [[nodiscard]] bool needs_only_request() const noexcept override {
    return rules_.resources.empty() && rules_.after.empty();
  }
  [[nodiscard]] bool passes(const void* content, time_point deadline,
                            time_point now) const noexcept override try {
    const checked_request request{content, deadline, now};
    const std::scoped_lock hold(rules_lock_);
    for (const auto& rule : rules_.before) {
      if (rule.check(request)) return false;
    }
    return true;
  } catch (...) {
    return false;  // `before` reports it.
  }

  interception before(intercepted_call& call) override {
    const checked_request request{call.shared_request().get(), call.deadline(), call.now()};
    std::size_t index = 0;
    for (const auto& rule : rules_.before) {
      const auto check = [&] {
        const std::scoped_lock hold(rules_lock_);
        return rule.check(request);
      };
      const auto violated = policy_.rejects ? check() : observe(rule.subject, check);
      if (record(index++, violated, call) && policy_.rejects) return reject(*violated);
    }
    if (rules_.resources.empty()) return interception::pass();
    // Nothing is taken until all rules have passed, since a call that ends here has no `after`.
    amounts held{};
    for (std::size_t slot = 0; slot < rules_.resources.size(); ++slot) {
      const auto& rule = rules_.resources[slot];
      const auto check = [&] { return rule.limit.check(held[slot] = rule.amount(call)); };
      const auto violated = policy_.rejects ? check() : observe(rule.limit.subject(), check);
      if (record(index++, violated, call) && policy_.rejects) return reject(*violated);
    }
    for (std::size_t slot = 0; slot < rules_.resources.size(); ++slot) {
      held[slot] = rules_.resources[slot].limit.overdraw(held[slot]);
    }
    call.set_note(held);
    return interception::pass();
  }

  interception after(const intercepted_call& call, const call_response& response) override {
    const auto held = call.note<amounts>();
    for (std::size_t slot = 0; slot < rules_.resources.size(); ++slot) {
      const auto violated = rules_.resources[slot].limit.release(held[slot]);
      if (violated) throw std::logic_error(violated->text());
    }
    std::size_t index = rules_.before.size() + rules_.resources.size();
    for (const auto& rule : rules_.after)
      record(index++, observe(rule.subject, [&] { return rule.check(call, response); }), call);
    return interception::pass();
  }

 private:
  using amounts = std::array<std::int64_t, validate::rules<int>::max_resources>;

  struct rule_record {
    prometheus::Counter* violations = nullptr;
    bool was_reported = false;
  };

  /// For a rule that must not change its call: an exception is a violation.
  template <class Check>
  static std::optional<validate::violation> observe(const std::string& subject,
                                                    const Check& check) {
    try {
      return check();
    } catch (...) {
      return validate::violation{subject, "an exception: " + interceptors::current_exception_text(),
                                 "a value"};
    }
  }

  static interception reject(const validate::violation& violated) {
    return interception::reject(violated.to_error());
  }

  void add_record(const std::string& subject, bool rejects) {
    records_.push_back({&context_.metrics->counter(
        "troupe_validator_violations_total", "Calls that violated a rule of a validator",
        {{"target", context_.target.name},
         {"subject", subject},
         {"action", rejects ? "rejected" : "counted"}})});
  }

  /// Returns whether there is a violation.
  bool record(std::size_t index, const std::optional<validate::violation>& violated,
              const intercepted_call& call) {
    if (violated) count(records_[index], *violated, call.ids());
    return violated.has_value();
  }

  // Only the first violation of a rule is logged, so that callers cannot flood the log.
  void count(rule_record& rule, const validate::violation& violated, const log_context& ids) const {
    rule.violations->Increment();
    if (std::exchange(rule.was_reported, true)) return;
    context_.log.warn("rule_violated",
                      {{"target", context_.target.name}, {"reason", violated.text()}}, ids);
    if (policy_.report) policy_.report(violated);
  }

  const interceptor_context context_;
  any_rules rules_;
  mutable spin_lock rules_lock_;  // Their functions are promised to run one at a time.
  const validation_policy policy_;
  std::vector<rule_record> records_;  // of `before`, `resources` and `after`, in this order
};

}  // namespace

interceptor_definition validation_of(any_rules rules, validation_policy policy) {
  const std::string name = policy.name;
  return interceptor_of<validating_interceptor>(name, interceptor_position::standard,
                                                std::move(rules), std::move(policy));
}

}  // namespace troupe::detail
