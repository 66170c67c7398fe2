#include <cctz/time_zone.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "actors/apps/detection/records/time_zone.hpp"

namespace troupe::detection {
namespace {

// Compares the seconds around both edges of each change, and stops at the first difference.
void expect_times_of_cctz(const std::string& name) {
  const result<time_zone> own = time_zone::load(name);
  cctz::time_zone reference;
  ASSERT_TRUE(own && cctz::load_time_zone(name, &reference)) << name;
  const cctz::civil_second epoch(1970);
  std::vector<cctz::civil_second> times{cctz::civil_second(2026)};
  cctz::time_zone::civil_transition change;
  for (auto time = cctz::convert(cctz::civil_second(1971), reference);
       reference.next_transition(time, &change) && change.to.year() < 2100;
       time = reference.lookup(change.to).trans)
    times.insert(times.end(), {change.from - 1, change.from, change.to - 1, change.to});
  for (const cctz::civil_second local : times)
    ASSERT_EQ(own->to_utc(std::chrono::seconds(local - epoch)),
              reference.lookup(local).pre.time_since_epoch())
        << name << ' ' << local;
}

TEST(a_program_without_cctz, reads_the_times_of_a_zone_as_one_with_it) {
  for (const char* name :
       {"Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Nuuk", "America/Santiago",
        "Africa/Casablanca", "Asia/Jerusalem", "Asia/Kolkata", "Australia/Lord_Howe",
        "Pacific/Apia", "Pacific/Chatham", "Etc/GMT+5"})
    expect_times_of_cctz(name);
}

TEST(a_program_without_cctz, rejects_an_unknown_name_and_a_path) {
  for (const char* name : {"", "Mars/Olympus", "Europe", "localtime", "Etc/../UTC", "+02:00"})
    EXPECT_EQ(time_zone::load(name).error().code, errc::bad_config) << name;
}

TEST(a_program_without_cctz, rejects_a_cut_file) {
  std::stringstream whole;
  whole << std::ifstream("/usr/share/zoneinfo/Europe/Berlin").rdbuf();
  std::string folder = std::filesystem::temp_directory_path() / "troupe-zones-XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  std::ofstream(folder + "/Cut") << whole.str();
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
  ::setenv("TZDIR", folder.c_str(), 1);
  EXPECT_TRUE(time_zone::load("Cut"));
  for (std::size_t size = whole.str().size(); size-- > 0;) {
    std::filesystem::resize_file(folder + "/Cut", size);
    EXPECT_FALSE(time_zone::load("Cut")) << size;
  }
  ::unsetenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): the test has one thread
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace troupe::detection
