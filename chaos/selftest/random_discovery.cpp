#include "chaos/selftest/random_discovery.hpp"

#include <array>

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

template <class Value>
Value choose(rng& random, std::initializer_list<Value> values) {
  return std::data(values)[random.below(values.size())];
}

void vary_settings(rng& random, options& settings) {
  settings.discovery.mode = choose(random, {"fast", "balanced", "accurate"});
  settings.discovery.level = choose(random, {"basic", "standard", "strict"});
  settings.discovery.deadline = 1ms * random.between(20, 200);
  settings.discovery.deadline_limit = 1ms * random.between(200, 900);
  settings.admission.target = 1ms * random.between(1, 60);
  settings.node.seed = random.below(100);
  if (random.chance(0.2)) settings.ingest.group_budget_messages = choose(random, {1U, 2U});
  if (random.chance(0.2)) settings.ingest.group_budget_bytes = 12;
  if (random.chance(0.2)) settings.ingest.message_limit_bytes = choose(random, {4U, 5U});
}

// There are few inputs, so that a history has equal ones.
void choose_input(rng& random, wire::discover_body& body) {
  const auto variant = choose(random, {0U, 1U});
  if (random.chance(0.35)) {
    body.messages = {{.bytes = choose(random, {"tea", "milk"})},
                     {.bytes = choose(random, {"milk", "sugar"}),
                      .dir = direction::server_to_client,
                      .seconds = 0.5,
                      .flow = variant}};
  } else if (random.chance(0.15)) {
    body.capture =
        choose<std::string>(random, {udp_capture(0, 0), udp_capture(2, 0).substr(0, 150),
                                     udp_capture(1, 0).substr(0, 9), "01 02 03 04\n05 06 07 08\n"});
  } else {
    body.capture = udp_capture(choose(random, {1U, 2U, 3U, 3U, 3U, 32U, 33U, 40U, 70U}), variant);
    if (random.chance(0.05)) body.capture += "x";
    if (random.chance(0.15)) body.groups = {choose(random, {"UDP/20000", "UDP/9"}), "UDP/20002"};
  }
}

void choose_wishes(rng& random, wire::discover_body& body, duration deadline_limit) {
  if (random.chance(0.5)) body.name = "meter";
  if (random.chance(0.5)) body.mode = static_cast<quality_mode>(random.below(3));
  if (random.chance(0.5)) body.level = static_cast<validation_level>(random.below(4));
  if (random.chance(0.5)) body.seed = random.below(3);
  if (random.chance(0.5)) body.fallbacks = {choose(random, {fallback::none, fallback::partial})};
  if (random.chance(0.6))
    body.deadline = choose<duration>(random, {2ms, 30ms, 80ms, 150ms, deadline_limit});
  if (random.chance(0.05)) body.deadline = deadline_limit + 1ms;
  body.use_cache = random.chance(0.5);
  body.priority = static_cast<request_priority>(random.below(3));
}

void write_request(rng& random, planned_discovery& plan) {
  auto& request = plan.request;
  auto sent = plan.body;
  // A parameter overrides the field of the body.
  if (sent.deadline && random.chance(0.5)) {
    request.parameters.emplace_back("deadline_ms", std::to_string(*sent.deadline / 1ms));
    sent.deadline = 7ms;
  }
  plan.has_details = random.chance(0.3);
  if (plan.has_details || random.chance(0.3))
    request.parameters.emplace_back("details", plan.has_details ? "true" : "false");
  request.body = wire::encode_body(sent);
  request.headers = {{"Content-Type", "application/x-protobuf"}};
  if (sent.capture.size() > 1000 || random.chance(0.5))  // Large responses take long in JSON.
    request.headers.emplace_back("Accept", "application/x-protobuf");
  request.id = {random()};
  request.trace = {random(), random()};
  request.client = {random()};
}

// Together they take less than the shortest time that a call has left when it reaches a member.
std::vector<scripted_group> random_groups(rng& random) {
  const double failure_ratio = choose(random, {0.0, 0.0, 0.5, 1.0, 1.0});
  std::vector<scripted_group> out;
  while (out.size() < planned_discovery::max_groups) {
    auto found = std::make_shared<discovery_result>();
    found->id = {random()};
    const auto code = choose(random, {errc::overloaded, errc::unavailable, errc::rate_limited,
                                      errc::deadline_exceeded, errc::poisoned, errc::internal});
    out.push_back({1us * random.between(1, 99), discovery_result_ptr(found)});
    if (random.chance(failure_ratio))
      out.back().outcome = error{code, "as planned", 1ms * random.between(0, 3000)};
  }
  return out;
}

void choose_call(rng& random, planned_discovery& plan, duration remaining) {
  if (remaining >= 1ms && random.chance(0.5)) {
    plan.call_delay = choose<duration>(random, {0ms, remaining / 5us / 2 * 5us, remaining - 500us});
    return;
  }
  plan.call_error = choose(random, {errc::cancelled, errc::unavailable, errc::overloaded,
                                    errc::too_large, errc::crashed, errc::deadline_exceeded});
  const auto until_deadline = std::max<duration>(remaining, 0ms);
  if (plan.call_error != errc::cancelled)
    plan.call_delay = choose<duration>(random, {until_deadline / 2us * 1us, until_deadline});
}

}  // namespace

std::string udp_capture(std::uint32_t groups, std::uint32_t variant) {
  std::string file;
  const auto add_words = [&](std::initializer_list<std::uint32_t> words) {
    for (const auto word : words) {
      for (int shift = 24; shift >= 0; shift -= 8) file += static_cast<char>(word >> shift);
    }
  };
  add_words({0xa1b2c3d4, 0x00020004, 0, 0, 65535, 101});
  for (std::uint32_t packet = 0; packet < 2 * groups; ++packet) {
    const auto ports = ((50000 + packet) << 16U) | (20000 + packet / 2);
    add_words({1, packet, 36, 36, 0x45000024, 0, 0x40110000, 0x0a000001, 0x0a000002});
    add_words({ports, 16U << 16U, packet, variant});
  }
  return file;
}

planned_discovery random_discovery(rng& random, const options& settings, time_point now) {
  planned_discovery plan;
  plan.settings = settings;
  vary_settings(random, plan.settings);
  choose_input(random, plan.body);
  choose_wishes(random, plan.body, plan.settings.discovery.deadline_limit);
  write_request(random, plan);
  const auto budget = plan.body.deadline.value_or(plan.settings.discovery.deadline);
  const auto max_wait = std::max(budget / 2, plan.settings.admission.target);
  const auto waited = choose<duration>(random, {0ms, 0ms, 500us, 500us, max_wait, max_wait});
  plan.request.received = now - (random.chance(0.07) ? max_wait + 1ns : waited);
  plan.is_in_cluster = random.chance(0.85);
  plan.is_partitioned = random.chance(0.3);
  plan.thread_delay = choose<duration>(random, {0us, 20us, 3ms});
  choose_call(random, plan, budget - waited);
  if (random.chance(0.25)) plan.leave_time = now + plan.thread_delay + 1us * random.below(60) + 1ns;
  plan.local_groups = random_groups(random);
  plan.remote_groups = random_groups(random);
  return plan;
}

}  // namespace troupe::chaos
