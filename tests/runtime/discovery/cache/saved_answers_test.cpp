#include "runtime/apps/discovery/cache/saved_answers.hpp"

#include <gtest/gtest.h>

#include <future>
#include <map>

#include "tests/runtime/discovery/cache/file_content.hpp"
#include "tests/runtime/discovery/cache/scripted_server.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using key_list = std::vector<std::uint64_t>;

// Each entry is 5 s old when the page is written.
std::string page_of(const key_list& keys, std::uint64_t next,
                    const cache::page_stamp& written = cache::stamp_now()) {
  cache::page_writer writer;
  for (const auto key : keys) {
    EXPECT_TRUE(writer.add(
        {.key = {key, 0}, .result = std::make_shared<const discovery_result>(), .age = 5s}));
  }
  return writer.finish(next, written);
}

std::string with_flipped_bit(std::string bytes, std::size_t offset) {
  bytes.at(offset) ^= 1;
  return bytes;
}

// Returns a last page whose only entry is damaged.
std::string page_with_damaged_entry() { return with_flipped_bit(page_of({9}, 0), 100); }

key_list keys_of(const warm_batch& batch) {
  key_list out;
  for (const auto& entry : batch.entries) out.push_back(entry.key.high);
  return out;
}

warm_batch next_batch(const warm_source& source) {
  warm_batch out;
  source([&](warm_batch batch) { out = std::move(batch); });
  return out;
}

void expect_good_batch(const warm_batch& batch, const key_list& keys, bool last) {
  EXPECT_EQ(keys_of(batch), keys);
  EXPECT_EQ(batch.last, last);
  EXPECT_EQ(batch.rejected, warm_counts{});
  EXPECT_EQ(batch.first_error, error{});
}

// Expects a last batch with this error, and one rejection if there is an outcome.
void expect_failure(const warm_batch& batch, const std::string& text,
                    std::optional<warm_outcome> outcome = {}) {
  warm_counts rejected;
  if (outcome) rejected.add(*outcome);
  EXPECT_EQ(batch.first_error, (error{errc::bad_input, text}));
  EXPECT_EQ(batch.rejected, rejected);
  EXPECT_TRUE(batch.last);
}

TEST(stamp_now, has_the_boot_id_of_the_machine_and_the_times_of_both_clocks) {
  const auto since_boot = [] {
    timespec time{};
    clock_gettime(CLOCK_BOOTTIME, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  };
  const auto before = since_boot();
  const auto stamp = cache::stamp_now();
  EXPECT_GE(stamp.monotonic, before);
  EXPECT_LE(stamp.monotonic, since_boot());
  EXPECT_LT(abs(std::chrono::system_clock::now().time_since_epoch() - stamp.unix_time), 1h);
  auto boot_id = content_of("/proc/sys/kernel/random/boot_id");
  std::erase(boot_id, '-');
  if (!boot_id.empty()) {
    EXPECT_EQ(to_string(stamp.boot) + "\n", boot_id);
  }
}

class saved_file_test : public ::testing::Test {
 protected:
  warm_source source_of(const std::string& bytes) {
    write_content(path_, bytes);
    return cache::warm_from_file(path_, true);
  }
  [[nodiscard]] std::string page_error(std::size_t offset, const std::string& problem) const {
    return path_ + ": the page at offset " + std::to_string(offset) + " " + problem;
  }
  // Saves a cache that has these pages by their beginning, and no others.
  result<cache::saved_totals> save(const std::map<std::uint64_t, std::string>& pages) {
    return cache::save_answers(path_, [&](std::uint64_t from) -> result<std::string> {
      if (!pages.contains(from)) return error{errc::unavailable, "gone"};
      return pages.at(from);
    });
  }

  temporary_folder folder_;
  std::string path_ = folder_ / "answers";
  std::string first_ = page_of({1, 2}, 5);
  std::string second_ = page_of({3}, 6);
  std::string last_ = page_of({4}, 0);
};

TEST_F(saved_file_test, each_page_is_one_batch_and_an_empty_batch_ends_the_file) {
  const auto source = source_of(first_ + last_);
  expect_good_batch(next_batch(source), {1, 2}, false);
  expect_good_batch(next_batch(source), {4}, false);
  expect_good_batch(next_batch(source), {}, true);
}

TEST_F(saved_file_test, entries_are_older_by_the_time_since_their_page_was_written) {
  const cache::page_stamp earlier_boot{{1, 2}, 0s, cache::stamp_now().unix_time - 10h};
  const auto age = next_batch(source_of(page_of({1}, 0, earlier_boot))).entries.at(0).age;
  EXPECT_EQ(std::chrono::round<std::chrono::hours>(age), 10h);
}

TEST_F(saved_file_test, each_page_has_its_own_stamp_and_one_from_the_future_spares_the_others) {
  const auto page_of_age = [](std::uint64_t next, duration age) {
    return page_of({next}, next, {{1, 2}, 0s, cache::stamp_now().unix_time - age});
  };
  const auto source = source_of(page_of_age(1, 2h) + page_of_age(2, -1h) + page_of_age(0, 5h));
  EXPECT_EQ(std::chrono::round<std::chrono::hours>(next_batch(source).entries.at(0).age), 2h);
  const auto future = next_batch(source);
  EXPECT_EQ(future.rejected.of(warm_outcome::expired), 1U);
  EXPECT_FALSE(future.last);
  EXPECT_EQ(std::chrono::round<std::chrono::hours>(next_batch(source).entries.at(0).age), 5h);
}

TEST_F(saved_file_test, neither_an_empty_page_nor_a_damaged_entry_ends_the_reading) {
  const auto source = source_of(page_of({}, 1) + with_flipped_bit(first_, 100) + last_);
  cache::page_sequence pages("node");
  expect_good_batch(next_batch(source), {}, false);
  expect_good_batch(pages.read(page_of({}, 1), 0s), {}, false);
  for (const auto& batch : {next_batch(source), pages.read(with_flipped_bit(first_, 100), 0s)}) {
    EXPECT_EQ(keys_of(batch), key_list{2});
    EXPECT_EQ(batch.bytes, first_.size());
    EXPECT_FALSE(batch.last);
  }
  EXPECT_EQ(pages.next_from(), 5U);
  expect_good_batch(next_batch(source), {4}, false);
}

TEST_F(saved_file_test, a_file_that_is_replaced_meanwhile_is_read_to_its_own_end) {
  const auto source = source_of(first_ + last_);
  next_batch(source);
  ASSERT_TRUE(save({{0, page_of({7}, 0)}}));
  expect_good_batch(next_batch(source), {4}, false);
}

TEST(page_sequence, a_node_whose_clocks_are_far_off_gives_the_same_ages) {
  for (const auto offset : {-10h, 10h}) {
    auto written = cache::stamp_now();
    written.monotonic += offset;
    written.unix_time += offset;
    const auto batch = cache::page_sequence("node").read(page_of({1}, 0, written), 1s);
    EXPECT_EQ(batch.entries.at(0).age, 6s);
  }
}

TEST_F(saved_file_test, a_missing_file_is_an_error_unless_it_may_be_missing) {
  expect_good_batch(next_batch(cache::warm_from_file(path_, true)), {}, true);
  expect_failure(next_batch(cache::warm_from_file(path_, false)),
                 "cache.warm_from: " + path_ + " cannot be read: No such file or directory");
}

TEST_F(saved_file_test, a_path_that_cannot_be_read_is_an_error_even_if_the_file_may_be_missing) {
  std::filesystem::create_directory(path_);
  expect_failure(next_batch(cache::warm_from_file(path_, true)), page_error(0, "cannot be read"));
  write_content(path_ + "/file", "");
  expect_failure(next_batch(cache::warm_from_file(path_ + "/file/x", true)),
                 "cache.warm_from: " + path_ + "/file/x cannot be read: Not a directory");
}

TEST_F(saved_file_test, an_empty_file_is_damaged) {
  expect_failure(next_batch(source_of("")), page_error(0, "is missing: the file is empty"),
                 warm_outcome::damaged);
}

TEST_F(saved_file_test, what_stands_in_place_of_a_page_is_reported_with_its_offset) {
  for (const auto& [bytes, problem, outcome] :
       std::vector<std::tuple<std::string, std::string, warm_outcome>>{
           {"", "is missing: the file breaks off before its last", warm_outcome::damaged},
           {last_.substr(0, 63), "is damaged", warm_outcome::damaged},
           {with_flipped_bit(last_, 20), "is damaged", warm_outcome::damaged},
           {"text", "is none of saved answers, or of another version",
            warm_outcome::foreign_format}}) {
    const auto source = source_of(first_ + second_ + bytes);
    next_batch(source);
    next_batch(source);
    expect_failure(next_batch(source), page_error(first_.size() + second_.size(), problem),
                   outcome);
  }
}

TEST_F(saved_file_test, bytes_after_the_last_page_are_reported) {
  const auto source = source_of(last_ + "text");
  next_batch(source);
  EXPECT_EQ(next_batch(source).rejected.of(warm_outcome::foreign_format), 1U);
}

TEST_F(saved_file_test, a_page_that_lacks_its_last_byte_keeps_its_whole_entries_and_ends_the_file) {
  const auto batch = next_batch(source_of(first_.substr(0, first_.size() - 1)));
  EXPECT_EQ(keys_of(batch), key_list{1});
  expect_failure(batch,
                 path_ + ": entry 1 at offset " + std::to_string(last_.size()) + " breaks off",
                 warm_outcome::damaged);
}

TEST_F(saved_file_test, a_damaged_entry_is_reported_with_its_number_and_offset_in_the_whole_file) {
  const auto source = source_of(first_ + second_ + page_with_damaged_entry());
  next_batch(source);
  next_batch(source);
  const auto offset = first_.size() + second_.size() + cache::page_header_bytes;
  EXPECT_EQ(next_batch(source).first_error.text,
            path_ + ": entry 3 at offset " + std::to_string(offset) + " is damaged");
}

TEST_F(saved_file_test, saving_writes_all_pages_in_order_for_the_owner_only_and_counts_them) {
  const auto totals = save({{0, first_}, {5, second_}, {6, last_}});
  ASSERT_TRUE(totals);
  EXPECT_EQ(content_of(path_), first_ + second_ + last_);
  EXPECT_EQ(totals->entries, 4U);
  EXPECT_EQ(totals->bytes, std::filesystem::file_size(path_));
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms{0600});
}

TEST_F(saved_file_test, a_page_that_cannot_be_fetched_leaves_the_earlier_file) {
  write_content(path_, "earlier");
  const auto totals = save({{0, first_}});
  ASSERT_FALSE(totals);
  EXPECT_EQ(totals.error(), (error{errc::unavailable, "gone"}));
  EXPECT_EQ(content_of(path_), "earlier");
}

TEST_F(saved_file_test, a_page_of_the_wrong_size_or_that_does_not_lead_forward_is_not_saved) {
  for (const auto& page : {std::string("text"), last_ + "x", last_.substr(0, last_.size() - 1),
                           page_of({}, 5), page_of({}, 4)}) {
    const auto totals = save({{0, first_}, {5, page}});
    ASSERT_FALSE(totals);
    EXPECT_EQ(totals.error(),
              (error{errc::bad_input,
                     "what came is no page of a cache; is it another version of the program?"}));
    EXPECT_FALSE(std::filesystem::exists(path_));
  }
}

TEST_F(saved_file_test, no_further_page_is_fetched_once_the_file_cannot_be_written) {
  for (const auto& path : {folder_ / "missing/answers", std::string("/dev/full")}) {
    path_ = path;
    const auto totals = save({{0, first_}});
    ASSERT_FALSE(totals);
    EXPECT_EQ(totals.error().code, errc::bad_config) << path;
  }
}

TEST_F(saved_file_test, saving_fails_if_the_file_cannot_be_replaced_at_the_end) {
  EXPECT_FALSE(cache::save_answers(path_, [&](std::uint64_t) -> result<std::string> {
    std::filesystem::create_directory(path_);
    return last_;
  }));
}

TEST(page_sequence, follows_the_pages_and_adds_the_time_of_the_request_to_the_ages) {
  cache::page_sequence pages("node");
  EXPECT_EQ(pages.next_from(), 0U);
  const auto batch = pages.read(page_of({1, 2}, 1), 3s);
  expect_good_batch(batch, {1, 2}, false);
  EXPECT_EQ(batch.entries.at(0).age, 8s);
  EXPECT_EQ(pages.next_from(), 1U);
  expect_good_batch(pages.read(page_of({3}, 2), 0s), {3}, false);
  EXPECT_EQ(pages.next_from(), 2U);
  expect_good_batch(pages.read(page_of({4}, 0), 0s), {4}, true);
}

class later_page_test : public ::testing::Test {
 protected:
  // Reads `page` after two others that hold three entries and lead to position 6.
  warm_batch read_third(const std::string& page) {
    cache::page_sequence pages("node");
    offset_ = 0;
    for (const auto& earlier : {page_of({1, 2}, 5), page_of({3}, 6)}) {
      static_cast<void>(pages.read(earlier, 0s));
      offset_ += earlier.size();
    }
    return pages.read(page, 0s);
  }
  [[nodiscard]] std::string page_error(const std::string& problem) const {
    return "node: the page at offset " + std::to_string(offset_) + " " + problem;
  }

  std::size_t offset_ = 0;
};

TEST_F(later_page_test, a_page_that_does_not_lead_forward_is_used_but_ends_the_reading) {
  for (const std::uint64_t next : {5U, 6U}) {
    const auto batch = read_third(page_of({4}, next));
    EXPECT_EQ(keys_of(batch), key_list{4});
    expect_failure(batch, page_error("is followed by an earlier one"));
  }
}

TEST_F(later_page_test, a_damaged_entry_is_reported_before_a_page_that_does_not_lead_forward) {
  const auto batch = read_third(with_flipped_bit(page_of({4}, 6), 100));
  const auto offset = offset_ + cache::page_header_bytes;
  expect_failure(batch, "node: entry 3 at offset " + std::to_string(offset) + " is damaged",
                 warm_outcome::damaged);
}

TEST_F(later_page_test, a_response_that_is_no_page_ends_the_reading) {
  const auto batch = read_third("<html>");
  expect_failure(batch, page_error("is none of saved answers, or of another version"),
                 warm_outcome::foreign_format);
}

TEST(page_url, ignores_slashes_at_the_end_of_the_address) {
  for (const auto* node : {"http://a:1", "http://a:1/", "http://a:1//"}) {
    EXPECT_EQ(cache::page_url(node, 17), "http://a:1/v1/cache/entries?from=17");
  }
}

class warm_from_node_test : public ::testing::Test {
 protected:
  // Reads the next batch while the node responds with `body`, and keeps the request.
  warm_batch serve(const std::string& body) {
    auto batch = std::async(std::launch::async, [this] { return next_batch(source_); });
    node_.accept_connection();
    for (request_.clear(); !request_.ends_with("\r\n\r\n");) {
      const auto part = node_.receive(4096);
      if (part.empty()) break;
      request_ += part;
    }
    node_.respond("HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
                  body);
    node_.hang_up();
    return batch.get();
  }

  scripted_server node_;
  std::string url_ = "http://127.0.0.1:" + std::to_string(node_.port());
  warm_source source_ = cache::warm_from_node(url_, "secret", 1min);
  std::string request_;
};

TEST_F(warm_from_node_test, each_request_has_the_token_and_asks_for_the_announced_page) {
  const auto batch = serve(page_of({1}, 17));
  expect_good_batch(batch, {1}, false);
  EXPECT_GT(batch.entries.at(0).age, 5s) << "the time of the request is added";
  EXPECT_LT(batch.entries.at(0).age, 5s + 1min);
  EXPECT_TRUE(request_.starts_with("GET /v1/cache/entries?from=0 ")) << request_;
  expect_good_batch(serve(page_of({2}, 0)), {2}, true);
  EXPECT_TRUE(request_.starts_with("GET /v1/cache/entries?from=17 ")) << request_;
  EXPECT_NE(request_.find("Authorization: Bearer secret\r\n"), std::string::npos) << request_;
}

TEST_F(warm_from_node_test, a_response_may_be_as_long_as_the_largest_page_and_no_longer) {
  const std::string body(cache::page_limit_bytes + cache::page_header_bytes, 'x');
  expect_failure(serve(body),
                 url_ + ": the page at offset 0 is none of saved answers, or of another version",
                 warm_outcome::foreign_format);
  EXPECT_EQ(serve(body + "x").first_error.code, errc::unavailable);
}

TEST_F(warm_from_node_test, a_node_that_does_not_respond_ends_the_reading_at_the_timeout) {
  const auto batch = next_batch(cache::warm_from_node(url_, "", 5ms));
  EXPECT_EQ(batch.first_error.code, errc::unavailable);
  EXPECT_TRUE(batch.last);
}

}  // namespace
}  // namespace troupe::test
