# shellcheck shell=bash disable=SC2154
# Three brokers of Apache Kafka 4 from Maven. TROUPE_CASES selects cases by a part of their names.

need_kafka() {
  command -v mvn >/dev/null || fail "this step needs Maven 3.10 and Java 25 on the PATH"
  rm -rf "$root/build/kafka_brokers/jars" # The jars of another version must not stay on the class path.
  mvn -B -q -f "$root/tests/engines/kafka_brokers/pom.xml" validate dependency:copy-dependencies \
    -DoutputDirectory="$root/build/kafka_brokers/jars" || fail "Maven could not fetch Kafka"
}

check_kafka_brokers() {
  local here=$root/tests/engines/kafka_brokers
  local -x KAFKA_JARS=$root/build/kafka_brokers/jars NEWER_LIBRDKAFKA=$root/build/kafka_brokers/librdkafka/lib
  local -x TROUPE=$root/build/release/bin/troupe SHOP=$root/build/release/bin/kafka_test_shop
  local -x PYTHONPATH=$root/tests/runtime/kafka:$root/tests/runtime/detection
  configure release TROUPE_BUILD_TESTS
  build release troupe kafka_test_shop
  need_conda kafka_brokers/librdkafka librdkafka=2.14.1
  need_kafka
  timeout 3600 /usr/bin/python3 -B "$here/brokers_test.py"
}
