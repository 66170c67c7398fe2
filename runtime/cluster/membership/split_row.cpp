#include "runtime/cluster/membership/split_row.hpp"

#include <troupe/error.hpp>
#include <troupe/sql.hpp>

#include <string>

#include "actors/cluster/membership/split_ledger.hpp"

namespace troupe::cluster {

split_verdict decide_split(store::sql_connection& connection, const split_claim& claim) {
  constexpr int max_attempts = 8;
  const std::string row = ":split:1";  // with the version of its format
  for (int attempt = 0; attempt < max_attempts; ++attempt) {
    const store::sql_rows found = connection.execute(
        "SELECT troupe_now(), (SELECT value FROM troupe_settings WHERE name = $1)", {row});
    const std::string& before = found.at(0).at(1);
    split_ledger ledger(before);
    const split_verdict verdict = ledger.decide(claim, std::stoll(found.at(0).at(0)));
    if (verdict != split_verdict::granted) return verdict;
    const std::string after = ledger.text();
    const store::sql_rows written =
        connection.execute(R"(
        INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value
          WHERE troupe_settings.value = $3 RETURNING 1)",
                           {row, store::blob{after}, store::blob{before}});
    if (!written.empty()) return verdict;
  }
  // The pool keeps the connection after this code.
  throw store::sql_error(errc::fenced, "other members keep changing the row ':split:1'");
}

}  // namespace troupe::cluster
