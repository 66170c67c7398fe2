#pragma once

#include <troupe/interceptor.hpp>

#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace troupe::test {

/// What a test wants an interceptor to do. Empty functions pass.
struct script {
  std::function<interception(intercepted_call&)> before = {};
  std::function<interception(const intercepted_call&, const call_response&)> after = {};
  std::function<time_point(time_point)> tick = {};
};

class scripted final : public interceptor {
 public:
  explicit scripted(script steps) : script_(std::move(steps)) {}

  interception before(intercepted_call& call) override {
    return script_.before ? script_.before(call) : interception::pass();
  }
  interception after(const intercepted_call& call, const call_response& response) override {
    return script_.after ? script_.after(call, response) : interception::pass();
  }
  time_point tick(time_point now) override {
    return script_.tick ? script_.tick(now) : time_point::max();
  }

 private:
  script script_;
};

inline interceptor_definition playing(const std::string& name, script steps,
                                      int position = interceptor_position::standard) {
  return interceptor_of<scripted>(name, position, std::move(steps));
}

/// For example "billing|user-7|2".
inline std::string text_of_attributes(const call_attributes& attributes) {
  return attributes.caller + "|" + attributes.routing_key + "|" +
         std::to_string(static_cast<int>(attributes.priority));
}

}  // namespace troupe::test
