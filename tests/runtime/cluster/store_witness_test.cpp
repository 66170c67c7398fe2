#include "runtime/cluster/membership/store_witness.hpp"

#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

class a_witness_of_postgresql : public store::store_fixture {
 protected:
  a_witness_of_postgresql() : store_fixture(true) {
    store.implementation()->pool.watch(witness_);
    EXPECT_FALSE(store.implementation()->pool.run([this](troupe::store::sql_connection& link) {
      witness_->renew_mark(link,
                           {.name = "one", .services = {}, .peers = {}, .singletons = {"job"}});
    }));
  }

  void lose_a_commit_of(const lease& job) {
    server->crash();
    server->keep_copy();
    server->start();
    ASSERT_TRUE(sql("SELECT pg_sleep(0.2)"));
    EXPECT_FALSE(job.put("key", "lost"));
    server->crash();
    server->promote_copy();
  }

  const std::shared_ptr<store_witness> witness_ = std::make_shared<store_witness>("id", logger());
};

TEST_F(a_witness_of_postgresql, reports_nothing_after_a_crash_without_a_loss) {
  const lease job = *store.acquire("job", "one", 1h);
  server->crash();
  server->start();
  EXPECT_FALSE(job.put("key", "value"));
  EXPECT_EQ(witness_->problems().size(), 0U);
}

TEST_F(a_witness_of_postgresql,
       finds_one_lost_commit_after_its_last_mark_and_fences_its_singleton) {
  const lease job = *store.acquire("job", "one", 1h);
  lose_a_commit_of(job);
  EXPECT_EQ(job.put("key", "rests on it").code, errc::fenced);
  EXPECT_EQ(witness_->losses(), 1U);
  EXPECT_EQ(store.audit_records(0)->at(0).entry.action, "store went back");
}

TEST_F(a_witness_of_postgresql, reports_a_loss_and_goes_on_if_the_audit_log_refuses_the_record) {
  ASSERT_TRUE(sql("ALTER TABLE troupe_audit ADD CHECK (false) NOT VALID"));
  const lease job = *store.acquire("job", "one", 1h);
  lose_a_commit_of(job);
  EXPECT_EQ(job.put("key", "rests on it").code, errc::fenced);
  EXPECT_EQ(witness_->losses(), 1U);
}

}  // namespace
}  // namespace troupe::cluster
