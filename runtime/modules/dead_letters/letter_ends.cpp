// The sink and the source behind `stored_dead_letters`. Each has one transaction under way at most.

#include <troupe/blocking_pool.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <deque>

#include "runtime/modules/dead_letters/letter_ends.hpp"
#include "runtime/modules/dead_letters/letter_table.hpp"

namespace troupe::letters {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_letter_batch = 64;
constexpr std::size_t max_letter_text_bytes = 16'384;
constexpr std::size_t letter_id_digits = 16;

struct letter_setup {
  std::string name;
  durable_store database;
  dead_letter_limits limits;
  dead_letter_codec<detail::any_value> codec;
};

/// Takes work from the worker of a pipeline to the store, and its result back.
class letter_link {
 public:
  letter_link(std::shared_ptr<const letter_setup> setup, blocking_pool pool,
              const pipeline_context& context)
      : setup_(std::move(setup)),
        pool_(std::move(pool)),
        post_(context.post),
        log_(context.worker.log) {}

  [[nodiscard]] const letter_setup& setup() const { return *setup_; }
  [[nodiscard]] bool is_busy() const { return is_busy_; }

  /// `done` is not called once the pipeline's worker has ended.
  template <class T>
  void run(std::function<result<T>(const letter_setup&)> work,
           std::function<void(const result<T>&)> done) {
    is_busy_ = true;
    pool_.run<T>(
        1min, [setup = setup_, work = std::move(work)] { return work(*setup); },
        [this, post = post_, done = std::move(done)](result<T> outcome) {
          post([this, done, outcome = std::move(outcome)](const error& ended) {
            if (ended) return;
            is_busy_ = false;
            done(outcome);
          });
        });
  }

  /// Logs a problem when it begins.
  void report(const error& problem) {
    if (std::exchange(last_code_, problem.code) != problem.code && problem)
      log_.error("dead_letters_blocked", {{"pipeline", setup_->name}, {"reason", problem.text}});
  }

 private:
  std::shared_ptr<const letter_setup> setup_;
  blocking_pool pool_;
  decltype(pipeline_context::post) post_;
  logger log_;
  errc last_code_ = errc::none;
  bool is_busy_ = false;
};

class letter_sink final : public pipeline_sink<failed_item<void>> {
 public:
  explicit letter_sink(letter_link link) : link_(std::move(link)) {}

  void write(const failed_item<void>& item, const item_info& info, write_receipt done) override {
    letter_death death{.letter = {hex_number(info.origin.offset, letter_id_digits)},
                       .stage = item.stage,
                       .reason = item.reason,
                       .attempts = item.attempts,
                       .is_replay = info.origin.stream == dead_letter_stream};
    if (!death.is_replay) {
      try {
        death.letter = letter_of(item.value, info);
      } catch (const std::exception& failure) {
        link_.report(
            {errc::crashed, concat({"the codec's encode threw: ", as_private(failure.what())})});
        throw;
      }
      try {
        death.text = link_.setup().codec.text(item.value);
      } catch (const std::exception& failure) {
        death.text = concat({"the codec's text threw: ", as_private(failure.what())});
      }
      death.text.resize(std::min<std::size_t>(death.text.size(), max_letter_text_bytes));
    }
    death.letter.replays = info.replays;
    waiting_.emplace_back(std::move(death), std::move(done));
  }

  void flush() override {
    if (waiting_.empty() || link_.is_busy()) return;
    std::vector<letter_death> deaths;
    for (; !waiting_.empty() && deaths.size() < max_letter_batch; waiting_.pop_front()) {
      deaths.push_back(std::move(waiting_.front().first));
      receipts_.push_back(std::move(waiting_.front().second));
    }
    auto record = [deaths =
                       std::move(deaths)](const letter_setup& setup) -> result<std::vector<bool>> {
      std::vector<bool> recorded;
      error problem = setup.database.transaction([&](store::sql_connection& connection) {
        recorded = record_deaths(connection, setup.name, deaths, setup.limits);
      });
      if (problem) return problem;
      return recorded;
    };
    link_.run<std::vector<bool>>(std::move(record), std::bind_front(&letter_sink::confirm, this));
  }

 private:
  [[nodiscard]] stored_letter letter_of(const detail::any_value& value,
                                        const item_info& info) const {
    const letter_setup& setup = link_.setup();
    const call_attributes& attributes = detail::or_defaults(info.attributes);
    const std::string whole_identity = concat(
        {setup.name, " ", to_hex(attributes.caller), " ", to_hex(info.key), " ", info.identity});
    return {.id = http::sha256_hex(whole_identity).substr(0, letter_id_digits),
            .type = setup.codec.type,
            .identity = info.identity,
            .key = info.key,
            .caller = attributes.caller,
            .routing_key = attributes.routing_key,
            .value = setup.codec.encode(value)};
  }

  void confirm(const result<std::vector<bool>>& recorded) {
    error problem;
    if (!recorded) {
      problem = {errc::unavailable, recorded.error().text, 1s};
      if (recorded.error().code == errc::bad_input)
        problem.text += "; does the node have dead_letters_module()?";
    } else if (std::ranges::count(*recorded, false) > 0) {
      problem = {
          errc::overloaded,
          concat({"the dead letters of '", link_.setup().name,
                  "' are full, so items wait; replay or drop some, or raise dead_letter_limits"}),
          2s};
    }
    link_.report(problem);
    for (std::size_t index = 0; index < receipts_.size(); ++index)
      receipts_[index](recorded && (*recorded)[index] ? error{} : problem);
    receipts_.clear();
  }

  letter_link link_;
  std::deque<std::pair<letter_death, write_receipt>>
      waiting_;                          // The pipeline's credit bounds them.
  std::vector<write_receipt> receipts_;  // of the transaction under way
};

/// What one transaction of a `replay_source` does. A repetition does no harm.
struct replay_round {
  letter_claims held = {};
  letter_claims finished = {};
  std::vector<letter_death> unreadable = {};
  bool takes_more = true;

  result<std::vector<stored_letter>> operator()(const letter_setup& setup) const {
    std::vector<stored_letter> claimed;
    if (held.empty() && finished.empty() && unreadable.empty()) {
      const result<bool> is_due = has_due_letters(setup.database, setup.name);
      if (!is_due) return is_due.error();
      if (!*is_due) return claimed;
    }
    error problem = setup.database.transaction([&](store::sql_connection& connection) {
      delete_replayed(connection, finished);
      if (!unreadable.empty())  // They need no room.
        static_cast<void>(record_deaths(connection, setup.name, unreadable, setup.limits));
      claimed = claim_letters(connection, setup.name, held,
                              takes_more ? max_letter_batch - held.size() : 0);
    });
    if (problem) return problem;
    return claimed;
  }
};

class replay_source final : public detail::any_source {
 public:
  replay_source(letter_link link, const pipeline_context& context)
      : link_(std::move(link)),
        timer_(context.worker.timers.every(1s, [this](call_context&) { synchronize(); })) {}

  void read_any(detail::read_buffer& buffer) override {
    for (; !waiting_.empty() && buffer.items.size() < buffer.credit; waiting_.pop_front()) {
      buffer.items.push_back(std::move(waiting_.front()));
    }
  }

  void acknowledge(std::span<const item_origin> items) override {
    for (const item_origin& item : items)
      next_.finished.insert(next_.held.extract(hex_number(item.offset, letter_id_digits)));
    synchronize();
  }

  bool begin_drain() override {
    next_.takes_more = false;
    return false;
  }

  void close() override {
    timer_.cancel();
    if (next_.finished.empty()) return;
    link_.run<std::vector<stored_letter>>(
        replay_round{.finished = next_.finished, .takes_more = false}, [](const auto&) {});
  }

 private:
  void synchronize() {
    if (link_.is_busy()) return;
    link_.run<std::vector<stored_letter>>(
        next_, std::bind_front(&replay_source::conclude, this, next_.finished));
  }

  void conclude(const letter_claims& deleted, const result<std::vector<stored_letter>>& claimed) {
    link_.report(claimed ? error{} : claimed.error());
    if (!claimed) return;
    for (const auto& [id, deaths] : deleted) next_.finished.erase(id);
    next_.unreadable.clear();
    for (const stored_letter& letter : *claimed) take(letter);
    if (!next_.finished.empty() || !next_.unreadable.empty()) synchronize();
  }

  void take(const stored_letter& letter) {
    const result<detail::any_value> value = decode(letter);
    if (!value)
      return next_.unreadable.push_back(
          {.letter = {letter.id}, .stage = "replay", .reason = value.error(), .is_replay = true});
    next_.held.emplace(letter.id, letter.deaths);
    waiting_.push_back(
        {*value,
         {.key = letter.key,
          .origin = {dead_letter_stream, parse_number<std::uint64_t>(letter.id, 16).value()},
          .attributes = std::make_shared<const call_attributes>(
              call_attributes{letter.caller, letter.routing_key}),
          .identity = letter.identity,
          .replays = letter.replays}});
  }

  [[nodiscard]] result<detail::any_value> decode(const stored_letter& letter) const {
    const dead_letter_codec<detail::any_value>& codec = link_.setup().codec;
    error problem{errc::bad_input,
                  concat({"the stored ", letter.type, " cannot be read as ", codec.type})};
    try {
      if (auto value = letter.type == codec.type ? codec.decode(letter.value) : std::nullopt)
        return *std::move(value);
    } catch (const std::exception& failure) {
      problem.text += concat({": ", as_private(failure.what())});
    }
    return problem;
  }

  letter_link link_;
  worker_timer timer_;
  replay_round next_;
  std::deque<detail::source_item> waiting_;  // for credit
};

class stored_letter_ends final : public detail::letter_ends {
 public:
  stored_letter_ends(group& parent, letter_setup setup)
      : setup_(std::make_shared<const letter_setup>(std::move(setup))),
        pool_(parent, setup_->name + "-dead-letters", 1) {}

  [[nodiscard]] std::unique_ptr<detail::any_sink> make_sink(
      pipeline_context& context) const override {
    return std::make_unique<letter_sink>(letter_link(setup_, pool_, context));
  }
  [[nodiscard]] std::unique_ptr<detail::any_source> make_replays(
      pipeline_context& context) const override {
    return std::make_unique<replay_source>(letter_link(setup_, pool_, context), context);
  }

 private:
  std::shared_ptr<const letter_setup> setup_;
  blocking_pool pool_;
};

class node_letters final : public detail::letter_store {
 public:
  node_letters(group& services, durable_store database)
      : database_(std::move(database)),
        pool_(services, "dead-letters", 1, {}, worker_thread::borrowed) {}

  [[nodiscard]] ends connect(const std::string& name,
                             const dead_letter_codec<detail::any_value>& codec,
                             std::unique_ptr<detail::any_source> source,
                             pipeline_context& context) const override {
    const auto setup =
        std::make_shared<const letter_setup>(name, database_, dead_letter_limits(), codec);
    const letter_link link(setup, pool_, context);
    return {.source = std::make_unique<detail::source_with_replays<detail::any_value>>(
                std::move(source), std::make_unique<replay_source>(link, context)),
            .sink = std::make_unique<letter_sink>(link)};
  }

 private:
  durable_store database_;
  blocking_pool pool_;
};

}  // namespace

std::shared_ptr<const detail::letter_store> make_letter_store(group& services,
                                                              const durable_store& database) {
  return std::make_shared<node_letters>(services, database);
}

}  // namespace troupe::letters

std::shared_ptr<const troupe::detail::letter_ends> troupe::detail::make_letter_ends(
    group& parent, const std::string& name, const durable_store& store,
    const dead_letter_limits& limits, dead_letter_codec<any_value> codec) {
  if (limits.max_letters == 0 || limits.max_letters > 100'000 || limits.max_bytes == 0)
    throw std::invalid_argument(
        concat({"the dead letters of '", name,
                "': max_letters is 1 to 100,000, and max_bytes at least 1"}));
  return std::make_shared<letters::stored_letter_ends>(
      parent, letters::letter_setup{
                  .name = name, .database = store, .limits = limits, .codec = std::move(codec)});
}
