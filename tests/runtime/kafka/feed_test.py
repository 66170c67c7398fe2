"""The services of shop.cpp, fed from librdkafka's mock cluster over real sockets."""

from mock_cluster import OFFSET_COMMIT, OFFSET_FETCH, PRODUCE, MockCluster, call
from running_node import Node, Process, arguments_of, eventually, main, run
from secure_front import secure_front

TOPICS = {'orders': 2, 'confirmations': 1}
MESSAGE_TOO_LARGE, OFFSET_METADATA_TOO_LARGE, TOPIC_AUTHORIZATION_FAILED, INVALID_RECORD = 10, 12, 29, 87
GROUP_AUTHORIZATION_FAILED = 30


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


def test_a_record_that_uses_up_its_attempts_is_a_dead_letter_and_the_next_one_gets_all_of_its_own(folder):
    (folder / 'impatient').touch()
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [b'first', b'stuck', b'stuck', b'slow', b'last'], key=b'ada')
        eventually(lambda: cluster.committed('orders') == 5)
        assert confirmed(cluster) == [b'first', b'last']
        *stuck, slow = [record.headers['troupe-error'] for record in cluster.records('troupe-dead-letters')]
        assert stuck == ['unavailable: not now (attempt 2 of 2)'] * 2
        assert slow.startswith('deadline_exceeded') and slow.endswith('(attempt 2 of 2)')
        assert node.stop() == 0


def test_an_output_that_can_never_be_written_is_a_dead_letter_which_is_shortened_or_gets_a_key(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', [b'first', b'x' * 1_000_000, b'last'], key=b'ada')
        with Node(folder, cluster.settings()) as node:
            eventually(lambda: node.metric('troupe_kafka_records_total') == 3)
            assert confirmed(cluster) == [b'first', b'last']
            (folder / 'closed').touch()  # Otherwise the order itself would meet the errors.
            cluster.produce('orders', [b'y' * 990], key=None)
            for code in MESSAGE_TOO_LARGE, MESSAGE_TOO_LARGE, INVALID_RECORD:
                cluster.reject(PRODUCE, code, times=1)
            (folder / 'closed').unlink()
            eventually(lambda: node.metric('troupe_kafka_records_total') == 4)
            assert (node.metric('troupe_kafka_outputs_total'), node.metric('troupe_kafka_dead_letters_total')) == (2, 2)
        large, keyless = cluster.records('troupe-dead-letters')
        assert (large.key, len(large.value), large.headers['troupe-bytes']) == (b'ada', 900_000, '1000010')
        assert large.headers['troupe-topic'] == 'confirmations' and 'too large' in large.headers['troupe-error']
        assert keyless.value == b'y' * 500 and keyless.key.startswith(b'orders/0/3/')


def test_a_deletion_stays_apart_from_an_empty_value(folder):
    (folder / 'stock').touch()
    with MockCluster({**TOPICS, 'counts': 1, 'stock': 1}) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [None, b''], key=b'ada')
        cluster.produce('counts', [None, b'', b'0'], key=b'tea')
        eventually(lambda: node.metric('troupe_kafka_records_total') == 8)
        assert [record.value for record in cluster.records('confirmations')] == [None, b' confirmed']
        assert [record.value for record in cluster.records('stock')] == [b'unknown', b'', None]
        unseen, = cluster.records('troupe-dead-letters')
        assert (unseen.value, unseen.headers['troupe-group'], unseen.headers['troupe-bytes']) == (b'', 'audit', '-1')


def test_the_first_null_value_that_skips_its_service_is_a_warning_that_names_the_remedy(folder):
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [b'tea', None, None], key=b'ada')
        eventually(lambda: cluster.committed('orders') == 3)
        assert [record.value for record in cluster.records('confirmations')] == [b'tea confirmed', None, None]
        assert node.stop() == 0
        warning, = [line for line in node.log().splitlines() if 'kafka_null_skipped' in line]
        assert 'take a kafka_record' in warning and 'orders' in warning


def test_the_trace_of_a_record_reaches_its_service_its_output_and_its_dead_letter(folder):
    trace, parent = 'ab' * 16, 'cd' * 8
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [b'tea', b'bad'], headers={'traceparent': f'00-{trace}-{parent}-01', 'tracestate': 'a=1'})
        cluster.produce('orders', [b'jam'], headers={'traceparent': 'nonsense', 'tracestate': 'a=1'})
        eventually(lambda: node.metric('troupe_kafka_records_total') == 3)
        traced, untraced = [record.headers for record in cluster.records('confirmations')]
        _, same_trace, span, flags = traced['traceparent'].split('-')
        assert (same_trace, flags) == (trace, '01') and span != parent and traced['tracestate'].endswith('a=1')
        assert not {'traceparent', 'tracestate'} & untraced.keys()
        assert trace in cluster.records('troupe-dead-letters')[0].headers['traceparent']
        login = {'Authorization': 'Bearer ' + (folder / 'troupe/token').read_text().strip()}
        for link in f'"parent":"{parent}"', f'"parent":"{span}"':
            eventually(lambda: link in node.request(f'/v1/traces/show?id={trace}', **login)[1])


def expire(cluster, topic):
    """The mock keeps 5 MiB of a partition. Returns the first offset that is left."""
    for _ in range(7):
        cluster.produce(topic, [b'x' * 900_000])
    return cluster.offsets(topic, 0)[0]


def test_records_that_expired_unread_are_counted_and_degrade_the_node(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', orders(0, 10))
        cluster.set_committed('orders', 2, 'troupe 1 5')
        first = expire(cluster, 'orders')
        with Node(folder, {**cluster.settings(), 'kafka.properties.log_level': 0}) as node:
            eventually(lambda: f'the offsets 5 to {first - 1} of partition 0 expired unread' in node.health())
            assert node.metric('troupe_kafka_expired_total') == first - 5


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


def test_what_was_published_and_not_committed_is_not_published_again_whatever_the_user_resets_to(folder):
    with MockCluster(TOPICS) as cluster:
        expire(cluster, 'confirmations')
        cluster.set_committed('orders', 0)
        cluster.produce('orders', [b'bad', *orders(0, 10)])
        cluster.reject(OFFSET_COMMIT, OFFSET_METADATA_TOO_LARGE)
        for repetitions in 0, 11:
            with Node(folder, {**cluster.settings(), 'kafka.properties.auto.offset.reset': 'latest'}) as node:
                eventually(lambda: node.metric('troupe_kafka_records_total') == 11)
                assert node.metric('troupe_kafka_repetitions_total') == repetitions
                if repetitions:
                    eventually(lambda: 'commits fail' in node.health() and node.metric('troupe_kafka_failed_commits'))
                    cluster.reject(OFFSET_COMMIT, None)
                    eventually(lambda: 'commits fail' not in node.health())
        assert [value for value in confirmed(cluster) if len(value) == 5] == orders(0, 10)
        assert len(cluster.records('troupe-dead-letters')) == 1


def test_the_last_response_for_a_key_stays_the_last_whatever_a_killed_owner_has_left(folder):
    # By key: the responses that the topic has, and those that must follow.
    cases = {b'lacks the first': ([1], [0, 1]), b'ends with the first': ([1, 0], [1]), b'is mended': ([1, 0, 1], []),
             b'is in order': ([0, 1], [])}
    with MockCluster(TOPICS) as cluster:
        for index, (key, (left, _)) in enumerate(cases.items()):
            cluster.produce('orders', [b'0', b'1'], key=key, time_ms=5)
            for number in left:
                cluster.produce('confirmations', [b'%d confirmed' % number], key=key, headers={
                    'troupe-version': '1', 'troupe-group': 'troupe', 'troupe-id': f'orders/0/{2 * index + number}/5'})
        with Node(folder, cluster.settings()) as node:
            eventually(lambda: node.metric('troupe_kafka_records_total') == 8)
        for key, (left, added) in cases.items():
            assert [int(each.value[:1]) for each in cluster.records('confirmations') if each.key == key] == left + added, key


def test_the_last_response_for_a_key_stays_the_last_after_an_earlier_one_was_rejected(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', orders(0, 2), key=b'ada')
        cluster.reject(PRODUCE, TOPIC_AUTHORIZATION_FAILED, times=1)
        with Node(folder, {**cluster.settings(), 'kafka.properties.batch.num.messages': 1}) as node:
            eventually(lambda: node.metric('troupe_kafka_records_total') == 2)
        assert confirmed(cluster)[-2:] == orders(0, 2)


def test_a_rejected_query_of_the_offsets_holds_up_no_commit(folder):
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', orders(0, 1))
        eventually(lambda: cluster.committed('orders') == 1)
        cluster.reject(OFFSET_FETCH, GROUP_AUTHORIZATION_FAILED)
        cluster.reject(OFFSET_COMMIT, OFFSET_METADATA_TOO_LARGE)
        eventually(lambda: 'metadata string too large' in node.health())
        cluster.reject(OFFSET_COMMIT, None)
        eventually(lambda: 'commits fail' not in node.health())


def test_a_record_for_which_the_service_is_never_available_is_named_and_stops_only_its_partition(folder):
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [b'before', b'stuck', b'behind'])
        eventually(lambda: 'partition 0 waits: offset 1: unavailable: not now' in node.health())
        cluster.produce('orders', [b'beside'], 1)
        eventually(lambda: cluster.committed('orders', 0) == cluster.committed('orders', 1) == 1)
        assert confirmed(cluster) == [b'before', b'beside'] and not cluster.records('troupe-dead-letters')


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


def test_a_password_goes_to_no_broker_beyond_loopback_without_tls(folder):
    (folder / 'password').write_text('open sesame')
    login = {'kafka.user': 'ada', 'kafka.password_file': 'password', 'kafka.brokers': '127.0.0.1:1,kafka.invalid:9092'}
    for security in ({'kafka.security': 'sasl_plaintext'},
                     {'kafka.security': 'sasl_ssl', 'kafka.properties.security.protocol': 'SASL_PLAINTEXT'}):
        with Process(folder, 'node', *arguments_of({'http.port': 0, **login, **security})) as node:
            assert node.process.wait(60) == 2
            assert 'only by TLS, or to loopback, so kafka.invalid:9092 needs sasl_ssl' in node.log()


def test_a_library_whose_scram_kafka_4_rejects_is_named_at_the_start(folder):
    (folder / 'password').write_text('open sesame')
    login = {'kafka.security': 'sasl_plaintext', 'kafka.user': 'ada', 'kafka.password_file': 'password'}
    with MockCluster(TOPICS) as cluster:
        for mechanism, is_affected in ('PLAIN', False), ('SCRAM-SHA-512', call('version') < 0x02060100):
            with Node(folder, {**cluster.settings(), **login, 'kafka.sasl_mechanism': mechanism}) as node:
                node.wait_for('kafka_fetch_failed')
                assert ('librdkafka 2.6.1 or later' in node.log()) == is_affected


def test_a_handler_on_a_shared_thread_may_add_a_feed(folder):
    (folder / 'late').touch()
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', orders(0, 3), key=b'ada')
        eventually(lambda: confirmed(cluster) == orders(0, 3))
        assert node.stop() == 0


def test_a_pipeline_between_topics_keeps_key_order_and_trace_and_commits_behind_its_dead_letters(folder):
    (folder / 'pipeline').touch()
    with MockCluster(TOPICS) as cluster, Node(folder, cluster.settings()) as node:
        cluster.produce('orders', [*orders(0, 20), b'bad', b'odd', b'quiet', None, *orders(20, 40)], key=b'ada')
        cluster.produce('orders', [b'tea'], 1, b'bob', {'traceparent': f'00-{"ab" * 16}-{"cd" * 8}-01', 'tracestate': 'a=1'})
        eventually(lambda: (cluster.committed('orders'), cluster.committed('orders', 1)) == (44, 1))
        records = cluster.records('confirmations')
        assert [each.value[:5] for each in records if each.key == b'ada'] == orders(0, 40) and len(records) == 41
        traced, = [each.headers for each in records if each.key == b'bob']
        assert 'ab' * 16 in traced['traceparent'] and traced['tracestate'].endswith('a=1')
        bad, odd, null = [each.headers['troupe-error'] for each in cluster.records('troupe-dead-letters')]
        assert (bad, odd) == ('bad_input: no such item', 'bad_input: it has no encoding') and 'is null' in null
        assert node.stop() == 0


def test_a_pipeline_commits_nothing_that_its_topic_lacks_and_loses_nothing_in_a_crash_of_its_worker(folder):
    for name in 'pipeline', 'tripwire':
        (folder / name).touch()
    values = [*orders(0, 20), b'trip', *orders(20, 40)]
    with MockCluster(TOPICS) as cluster:
        cluster.produce('orders', values, key=b'ada')
        cluster.reject(PRODUCE, TOPIC_AUTHORIZATION_FAILED)
        with Node(folder, {**cluster.settings(), 'node.drain_time': '100ms'}) as node:
            eventually(lambda: 'authorization failed' in node.health())
            assert node.stop() == 0
        assert cluster.committed('orders') == 0
        cluster.reject(PRODUCE, None)
        with Node(folder, cluster.settings()) as node:
            eventually(lambda: cluster.committed('orders') == 41)
        assert list(dict.fromkeys(confirmed(cluster))) == values and not (folder / 'tripwire').exists()


def test_a_lost_partition_takes_its_slow_items_with_it_and_a_drained_pipeline_leaves_its_group(folder):
    for name in 'slow', 'quick':
        (folder / name).mkdir()
        (folder / name / 'pipeline').touch()
    (folder / 'slow/holds').touch()
    with MockCluster(TOPICS) as cluster:
        for partition, key in enumerate([b'ada', b'bob']):
            cluster.produce('orders', [b'held', b'later'], partition, key)
        with Node(folder / 'slow', cluster.settings()) as slow:
            eventually(lambda: slow.metric('troupe_pipeline_items{') == 4)
            with Node(folder / 'quick', cluster.settings()) as quick:
                eventually(lambda: len(confirmed(cluster)) >= 2 and slow.metric('troupe_pipeline_dropped_total') >= 2)
                (folder / 'slow/holds').unlink()
                eventually(lambda: cluster.committed('orders', 0) == cluster.committed('orders', 1) == 2)
                assert confirmed(cluster) == 2 * [b'held', b'later']
                cluster.produce('orders', [b'drain'], 0)
                eventually(lambda: sorted(node.metric('troupe_kafka_partitions') for node in (slow, quick)) == [0, 2])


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
