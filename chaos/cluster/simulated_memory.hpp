#pragma once

#include <deque>

#include "runtime/cluster/cluster_state.hpp"

namespace troupe::chaos {

/// The keys in the memory of a `simulated_member`. They take one message at a time, and have no limits. No timer rings.
class simulated_memory final : public cluster::key_memory {
 public:
  struct dependencies {
    std::function<void(const cluster::wire::Call&, time_point deadline, cluster::key_state,
                       cluster::turn_callback)>
        run;
    const cluster::cluster_context& context;
    std::function<void(std::function<void()>)> post;  // runs it later, in the process
  };

  explicit simulated_memory(dependencies deps) : deps_(std::move(deps)) {}

  void call(cluster::arriving_call&& arriving, cluster::reply_callback done) override;
  void edit_in_turn(const std::string& key, time_point deadline, cluster::key_editor edit,
                    std::function<void(bool)> done) override;
  bool edit_now(const std::string& key, const cluster::key_editor& edit) override;
  [[nodiscard]] std::unique_ptr<cluster::loaded_key> load(const std::string& key,
                                                          cluster::key_load stored) override;
  void with_admission(const std::function<void(cluster::key_admission&)>& use) override {
    use(admission_);
  }
  void set_rules(cluster::key_admission::rules next) override {
    admission_.set_rules(std::move(next));
  }
  void admit_calls_until(time_point end) override { admits_until_ = end; }
  void clear() override;
  void clear(const std::string& key) override;
  [[nodiscard]] bool exists(const std::string& key) override {
    return find_unstored(key) != nullptr;
  }
  [[nodiscard]] std::optional<std::uint64_t> version_of(const std::string& key) override;
  [[nodiscard]] detail::key_timers timers_of(const std::string& /*key*/) override { return {}; }
  [[nodiscard]] std::size_t size() override { return keys_.size() - stored_; }
  void for_each(cluster::key_slice slice, const cluster::key_visitor& visit) override;
  [[nodiscard]] std::map<std::string, cluster::key_news> take_news() override {
    return std::exchange(news_, {});
  }
  void call_at_urgent_news(std::function<void()> read) override { read_news_ = std::move(read); }

 private:
  class stored_key;
  struct message {
    cluster::arriving_call arrived;
    cluster::turn_callback done;
    cluster::key_editor edit = {};  // in place of a call
  };
  struct cell {
    std::string name;
    cluster::key_record record = {};
    std::deque<message> mailbox = {};  // The first one runs.
    duration busy_time{0};
    bool is_stored = false;
    bool is_held = false;  // by its cluster, so the first message does not run
    bool is_cleared = false;
  };
  using cell_ptr = std::shared_ptr<cell>;

  [[nodiscard]] cell_ptr find_or_add(const std::string& key);
  [[nodiscard]] cell_ptr find_unstored(const std::string& key) const;
  void remove(const cell_ptr& key);
  void push(const cell_ptr& key, message next);
  void submit(const std::string& key, message next);
  void run_first(const cell_ptr& key);
  void end_first(const cell_ptr& key, cluster::wire::Reply reply, cluster::key_turn turn = {});
  void apply(cell& key, const cluster::key_editor& edit);
  void reply_later(cluster::turn_callback done, cluster::wire::Reply reply,
                   cluster::key_turn turn = {}) const;

  const dependencies deps_;
  cluster::key_admission admission_;
  time_point admits_until_ = time_point::max();
  std::map<std::string, cell_ptr> keys_;
  std::size_t stored_ = 0;  // of those
  std::map<std::string, cluster::key_news> news_;
  std::function<void()> read_news_;
};

}  // namespace troupe::chaos
