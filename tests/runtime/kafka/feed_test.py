"""The services of shop.cpp, fed from librdkafka's mock cluster over real sockets."""

from mock_cluster import OFFSET_COMMIT, PRODUCE, MockCluster
from running_node import Node, arguments_of, eventually, main, run
from secure_front import secure_front

TOPICS = {'orders': 2, 'confirmations': 1}
OFFSET_METADATA_TOO_LARGE, TOPIC_AUTHORIZATION_FAILED = 12, 29


def orders(start, end):
    return [b'%05d' % number for number in range(start, end)]


def confirmed(cluster):
    return [record.value.removesuffix(b' confirmed') for record in cluster.records('confirmations')]


def test_each_record_gets_its_response_or_is_a_dead_letter_with_the_reason(folder):
    (folder / 'squares').touch()
    with MockCluster({**TOPICS, 'numbers': 1, 'squares': 1}) as cluster, Node(folder, cluster.settings()) as node:
        large = b'bad' * 333_000
        cluster.produce('orders', [*orders(0, 20), b'bad\xff', b'crash', large, *orders(20, 40)], key=b'ada')
        cluster.produce('numbers', [b'3', b'three', b'0', b'4'])
        eventually(lambda: node.metric('troupe_kafka_records_total') == 47 and cluster.committed('orders') == 43)
        assert confirmed(cluster) == orders(0, 40)
        assert {record.key for record in cluster.records('confirmations')} == {b'ada'}
        assert [record.value for record in cluster.records('squares')] == [b'9', b'16']
        dead = {record.value: record.headers for record in cluster.records('troupe-dead-letters')}
        assert dead.keys() == {b'bad\xff', b'crash', b'three', large[:900_000]}
        assert dead[b'bad\xff']['troupe-error'] == 'bad_input: no such item'
        assert dead[b'bad\xff']['troupe-id'].startswith('orders/0/20/')
        assert dead[b'crash']['troupe-error'].startswith('poisoned')
        assert dead[large[:900_000]]['troupe-bytes'] == '999000'
        assert node.stop() == 0


def test_a_slow_node_pauses_its_partition_and_is_not_ready_above_the_lag(folder):
    (folder / 'closed').touch()
    limits = {'kafka.max_waiting': 50, 'kafka.max_lag': 500}
    with MockCluster(TOPICS) as cluster, Node(folder, {**cluster.settings(), **limits}) as node:
        cluster.produce('orders', orders(0, 500))
        eventually(lambda: node.metric('troupe_kafka_paused') == 1 and 'partition 0 waits: offset 0' in node.health())
        assert node.metric('troupe_kafka_lag') == 500 and node.request('/ready')[0] == 200
        cluster.produce('orders', orders(500, 501))
        eventually(lambda: node.request('/ready')[0] == 503)
        assert cluster.committed('orders') == 0
        (folder / 'closed').unlink()
        eventually(lambda: cluster.committed('orders') == 501)
        assert confirmed(cluster) == orders(0, 501)
        assert node.metric('troupe_kafka_lag') == 0 and node.request('/ready')[0] == 200


def test_nothing_is_committed_while_the_brokers_reject_the_output(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', orders(0, 10))
        cluster.reject(PRODUCE, TOPIC_AUTHORIZATION_FAILED)
        with Node(folder, cluster.settings()) as node:
            eventually(lambda: 'authorization failed' in node.health())
            assert node.stop() == 0
        assert cluster.committed('orders') == 0
        with Node(folder, cluster.settings()) as node:
            eventually(lambda: 'authorization failed' in node.health())
            cluster.reject(PRODUCE, None)
            eventually(lambda: cluster.committed('orders') == 10)
        assert sorted(confirmed(cluster)) == orders(0, 10)


def test_what_was_published_and_not_committed_is_not_published_again(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', [b'bad', *orders(0, 10)])
        cluster.reject(OFFSET_COMMIT, OFFSET_METADATA_TOO_LARGE)
        for repetitions in 0, 11:
            with Node(folder, cluster.settings()) as node:
                eventually(lambda: node.metric('troupe_kafka_records_total') == 11)
                assert node.metric('troupe_kafka_repetitions_total') == repetitions
        assert confirmed(cluster) == orders(0, 10) and len(cluster.records('troupe-dead-letters')) == 1


def test_two_nodes_share_a_group_and_one_takes_over_though_the_brokers_go_away_meanwhile(folder):
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as first, \
            Node(folder, cluster.settings()) as second:
        eventually(lambda: first.metric('troupe_kafka_partitions') == second.metric('troupe_kafka_partitions') == 1)
        cluster.produce('orders', orders(0, 10), 0)
        cluster.produce('orders', orders(10, 20), 1)
        eventually(lambda: len(confirmed(cluster)) >= 20)
        assert second.stop() == 0
        cluster.set_running(False)
        eventually(lambda: 'last failed connection' in first.health())
        cluster.set_running(True)
        cluster.produce('orders', orders(20, 30), 0)
        cluster.produce('orders', orders(30, 40), 1)
        eventually(lambda: cluster.committed('orders', 0) == cluster.committed('orders', 1) == 20)
        assert sorted(confirmed(cluster)) == orders(0, 40)
        eventually(lambda: 'last failed connection' not in first.health())


def test_a_node_stops_without_waiting_for_brokers_that_are_gone(folder):
    long_times = {'kafka.properties.session.timeout.ms': 200_000}
    with MockCluster(TOPICS) as cluster, Node(folder, {**cluster.settings(), **long_times}) as node:
        cluster.produce('orders', orders(0, 10))
        eventually(lambda: node.metric('troupe_kafka_records_total') == 10)
        cluster.set_running(False)
        assert node.stop() == 0


def test_records_flow_over_tls_and_sasl_only_with_the_right_password_and_authority(folder):
    (folder / 'right').write_text('open sesame\r\n')
    (folder / 'wrong').write_text('shut sesame')
    with MockCluster(TOPICS, brokers=1) as cluster, secure_front(cluster, folder, 'ada', 'open sesame') as address:
        cluster.produce('orders', orders(0, 3))
        settings = {**cluster.settings(), 'kafka.brokers': address, 'kafka.security': 'sasl_ssl', 'kafka.ca_file': 'tls.crt',
                    'kafka.certificate_file': 'tls.crt', 'kafka.key_file': 'tls.key', 'kafka.user': 'ada',
                    'kafka.password_file': 'right'}
        for change, reason in [({'kafka.password_file': 'wrong'}, 'SASL'),
                               ({'kafka.ca_file': ''}, 'certificate verify failed')]:
            with Node(folder, {**settings, **change}) as node:
                eventually(lambda: reason in node.health())
                assert 'sesame' not in node.log() + node.health() and not confirmed(cluster)
        with Node(folder, settings):
            eventually(lambda: confirmed(cluster) == orders(0, 3))


def test_settings_that_cannot_work_or_would_lose_records_end_the_start(folder):
    with MockCluster(TOPICS) as cluster:
        for settings, reason in [({'kafka.brokers': ''}, 'kafka.brokers is empty'),
                                 ({'kafka.user': 'ada'}, 'kafka.security'),
                                 ({'kafka.ca_file': 'tls.crt'}, 'kafka.security'),
                                 ({'kafka.user': 'ada', 'kafka.security': 'sasl_ssl'}, 'kafka.password_file'),
                                 ({'kafka.properties.sasl.password': 'x'}, 'use kafka.password_file'),
                                 ({'kafka.properties.acks': '0'}, 'depends on its value'),
                                 ({'kafka.properties.enable.auto.offset.store': 'true'}, 'depends on its value'),
                                 ({'kafka.properties.colour': 'red'}, 'No such configuration property')]:
            result = run(folder, 'node', *arguments_of({'http.port': 0, **cluster.settings(), **settings}))
            assert result.returncode > 0 and reason in result.stderr, result


if __name__ == '__main__':
    main(globals())
