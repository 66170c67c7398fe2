#include "runtime/cluster/membership/member_marks.hpp"

#include <troupe/support/text.hpp>

#include <iterator>
#include <sstream>

namespace troupe::cluster {
namespace {

constexpr std::string_view member_mark_prefix = ":member:1:";

member_mark parse_member_mark(const std::string& value) {
  member_mark mark;
  std::istringstream words(value);
  words >> mark.time_ms >> mark.name;
  mark.services = {std::istream_iterator<std::string>(words), std::istream_iterator<std::string>()};
  return mark;
}

// Marks sort by their times.
std::string digits_of_mark(std::int64_t time_ms) {
  const std::string digits = std::to_string(std::max<std::int64_t>(time_ms, 0));
  return std::string(19 - digits.size(), '0').append(digits);
}

}  // namespace

std::map<std::string, member_mark> read_member_marks(store::sql_connection& connection) {
  std::map<std::string, member_mark> marks;
  for (const auto& row :
       connection.execute("SELECT name, value FROM troupe_settings WHERE name LIKE $1",
                          {concat({member_mark_prefix, "%"})}))
    marks[row.at(0).substr(member_mark_prefix.size())] = parse_member_mark(row.at(1));
  return marks;
}

std::pair<std::int64_t, std::int64_t> read_mark_time(store::sql_connection& connection,
                                                     const std::string& id) {
  const store::sql_rows rows =
      connection.execute("SELECT troupe_now(), (SELECT value FROM troupe_settings WHERE name = $1)",
                         {concat({member_mark_prefix, id})});
  return {std::stoll(rows.at(0).at(0)), parse_member_mark(rows.at(0).at(1)).time_ms};
}

void write_member_mark(store::sql_connection& connection, const std::string& id,
                       const member_mark& mark) {
  const std::string value =
      concat({digits_of_mark(mark.time_ms), " ", mark.name, " ", join(mark.services, " ")});
  connection.execute(R"(
      INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value
        WHERE troupe_settings.value < excluded.value)",
                     {concat({member_mark_prefix, id}), store::blob{value}});
}

void delete_member_mark(store::sql_connection& connection, const std::string& id,
                        std::int64_t time_ms) {
  const std::string later = digits_of_mark(time_ms + 1);
  connection.execute("DELETE FROM troupe_settings WHERE name = $1 AND value < $2",
                     {concat({member_mark_prefix, id}), store::blob{later}});
}

}  // namespace troupe::cluster
