"""Nodes on three real brokers. check.sh sets the variables. TROUPE_KILLS and TROUPE_SEED change the kills."""

import contextlib
import os
import pathlib
import random
import re
import sys
import tempfile
import time
import traceback
from unittest import mock

from brokers import MECHANISMS, PASSWORD, USER, Brokers
from made_up_traffic import connection, scan
from mock_cluster import call
from running_node import Node, eventually
from topic_test import step_of_traffic

QUICK_GROUPS = {'kafka.properties.session.timeout.ms': 4000, 'kafka.properties.heartbeat.interval.ms': 300}


class Shop(Node):
    program = os.environ['SHOP']


def create_topics(cluster, name, partitions=1, flows=None, alerts=None, dead=None):
    cluster.create(name, partitions, **flows or {})
    cluster.create(f'{name}-alerts', **alerts or {})
    cluster.create(f'{name}-dead', **dead or {})


def detector(cluster, name, settings=None):
    return Node(cluster.folder, {'kafka.brokers': cluster.address, **QUICK_GROUPS, 'detection.topic': name,
                                 'detection.group': name, 'detection.alerts_topic': f'{name}-alerts',
                                 'detection.dead_letter_topic': f'{name}-dead', **(settings or {})})


def alerted(cluster, name):
    return sorted(record.key.decode() for record in cluster.records(f'{name}-alerts'))


def processed(node):
    return node.metric('troupe_kafka_records_total')


def test_tls_and_each_login_work_or_the_node_names_the_library(cluster):
    create_topics(cluster, 'secure')
    (cluster.folder / 'password').write_text(PASSWORD)
    tls = {'kafka.brokers': cluster.addresses('TLS'), 'kafka.security': 'ssl', 'kafka.ca_file': 'tls.crt',
           'kafka.certificate_file': 'tls.crt', 'kafka.key_file': 'tls.key'}
    login = {'kafka.brokers': cluster.addresses('LOGIN'), 'kafka.security': 'sasl_ssl', 'kafka.ca_file': 'tls.crt',
             'kafka.user': USER, 'kafka.password_file': 'password'}
    scram = [{**login, 'kafka.sasl_mechanism': name} for name in MECHANISMS]
    if call('version') < 0x02060100:
        with detector(cluster, 'secure', scram[0]) as node:
            eventually(lambda: 'librdkafka 2.6.1 or later' in node.health())
    newer = {'LD_LIBRARY_PATH': os.environ['NEWER_LIBRDKAFKA']}
    for host, (settings, variables) in enumerate([(tls, {}), (login, {}), *[(each, newer) for each in scram]], 1):
        cluster.produce('secure', scan(host, f'10.1.0.{host}'))
        with mock.patch.dict(os.environ, variables), detector(cluster, 'secure', settings) as node:
            eventually(lambda: len(alerted(cluster, 'secure')) == host)
            assert node.stop() == 0 and 'too_old' not in node.log() and PASSWORD not in node.log()


def test_no_record_stops_its_partition_whatever_the_service_or_the_topics_reject(cluster):
    strict = {'cleanup_policy': 'compact', 'max_message_bytes': 20_000}
    cluster.create('orders', max_message_bytes=3_000_000)
    cluster.create('confirmations', **strict)
    cluster.create('troupe-dead-letters', **strict)
    ordinary = [b'%03d' % number + b'.' * 200 for number in range(300)]  # A batch of them is too large as well.
    for index, value in enumerate([b'x' * 30_000, b'x' * 2_000_000, b'bad' * 100_000]):
        cluster.produce('orders', [value], key=b'k' * 30_000 if index else b'large')
        cluster.produce('orders', [b'keyless', b'bad'], key=None)
        cluster.produce('orders', ordinary[100 * index:100 * index + 100], key=b'ada')
    cluster.produce('orders', [b'stuck', b'slow', b'crash'], key=b'ada')
    cluster.produce('orders', [None], key=b'gone')
    (cluster.folder / 'impatient').touch()
    with Shop(cluster.folder, {'kafka.brokers': cluster.address}) as node:
        eventually(lambda: processed(node) == 313, 120)
        *responses, deletion = cluster.records('confirmations')
        assert sorted({record.value for record in responses}) == [each + b' confirmed' for each in ordinary]
        assert responses[-1].value.startswith(b'299') and (deletion.key, deletion.value) == (b'gone', None)
        offsets = sorted(int(record.headers['troupe-id'].split('/')[2]) for record in cluster.records('troupe-dead-letters'))
        assert offsets == [103 * index + offset for index in range(4) for offset in range(3)], offsets
        assert node.stop() == 0


def test_the_gaps_of_compaction_are_no_loss(cluster):
    create_topics(cluster, 'compact', flows={'cleanup_policy': 'compact', 'segment_ms': 500, 'min_cleanable_dirty_ratio': 0})
    cluster.produce('compact', scan(0, '10.1.0.1'), key=b'replaced')
    for index, flow in enumerate(scan(1, '10.1.0.2')):
        cluster.produce('compact', [flow], key=b'%d' % index)
    cluster.produce('compact', [None], key=b'replaced')

    def is_compacted():
        cluster.produce('compact', [b''], key=b'rolls the segment')
        files = list(cluster.folder.glob('*/compact-0/*.log'))
        with contextlib.suppress(FileNotFoundError):
            return not any(b'10.1.0.1' in each.read_bytes() for each in files)

    eventually(is_compacted, 120)
    with detector(cluster, 'compact') as node:
        eventually(lambda: processed(node) > 40 and node.metric('troupe_kafka_lag') == 0)
        assert alerted(cluster, 'compact') == ['10.1.0.2'] and node.metric('troupe_kafka_expired_total') == 0


def test_retention_is_counted_in_the_input_and_repeats_no_alert(cluster):
    create_topics(cluster, 'expiring', flows={'retention_ms': 15_000})
    cluster.produce('expiring', scan(0, '10.1.0.1'))
    with detector(cluster, 'expiring') as node:
        eventually(lambda: processed(node) == 40)
        assert node.stop() == 0
    cluster.produce('expiring', scan(1, '10.1.0.2', range(1, 121)))
    create_topics(cluster, 'latest', alerts={'retention_ms': 20_000})
    cluster.produce('latest-alerts', [b'old'])
    eventually(lambda: cluster.offsets('expiring', 0) == (160, 160))
    with detector(cluster, 'expiring') as node:
        eventually(lambda: 'offsets 40 to 159 of partition 0 expired' in node.health())
        assert node.metric('troupe_kafka_expired_total') == 120
    eventually(lambda: cluster.offsets('latest-alerts', 0) == (1, 1))
    cluster.produce('latest', scan(0, '10.1.0.1'))
    for reset, repetitions in ('earliest', 0), ('latest', 1):
        with detector(cluster, 'latest', {'kafka.properties.auto.offset.reset': reset}) as node:
            eventually(lambda: processed(node) == 40)
            assert node.metric('troupe_kafka_repetitions_total') == repetitions and node.stop() == 0


def test_nodes_keep_their_partitions_when_others_join(cluster):
    create_topics(cluster, 'joined', 6)
    for partition in range(6):
        cluster.produce('joined', scan(0, f'10.1.0.{partition}'), partition)
    # Members learn of a rebalance at different times, so that one waits for the others while commits are due.
    times = {'kafka.properties.session.timeout.ms': 45_000, 'kafka.properties.heartbeat.interval.ms': 3000}
    with contextlib.ExitStack() as stack:
        nodes = []
        for count in 1, 2, 3:
            nodes.append(stack.enter_context(detector(cluster, 'joined', times)))
            eventually(lambda: all(node.metric('troupe_kafka_partitions') == 6 / count and processed(node)
                                   for node in nodes))
        history = [re.findall(r'kafka_rebalanced.*partitions\W+(\d)', node.log()) for node in nodes]
        assert all(counts[-1:] == ['2'] for counts in history), history
        assert all('0' not in ''.join(counts).lstrip('0') for counts in history), history
        assert eventually(lambda: sum(map(processed, nodes)) >= 440) and sum(map(processed, nodes)) == 440


def test_a_node_stops_after_its_topic_was_deleted(cluster):
    create_topics(cluster, 'deleted', 6)
    cluster.produce('deleted', scan(0, '10.1.0.1'))
    times = {f'kafka.properties.topic.metadata.{name}.ms': 1000 for name in ('propagation.max', 'refresh.interval')}
    with detector(cluster, 'deleted', times) as node:
        eventually(lambda: processed(node) == 40)
        cluster.delete('deleted')
        eventually(lambda: "there is no topic 'deleted'" in node.health())
        assert node.stop() == 0


def test_a_pipeline_between_topics_loses_no_record_and_keeps_the_order_of_each_key_when_its_node_dies(cluster):
    cluster.create('piped-orders', 2)
    cluster.create('piped-confirmations', 2)
    (folder := cluster.folder / 'piped').mkdir()
    (folder / 'pipeline').write_text('piped-')
    values = [b'%05d' % number for number in range(6000)]
    for partition, key in enumerate([b'ada', b'bob']):
        cluster.produce('piped-orders', values, partition, key)

    def written():
        return sum(cluster.end('piped-confirmations', partition) for partition in (0, 1))

    def first_responses(key):
        return list(dict.fromkeys(each.value[:5] for each in cluster.records('piped-confirmations') if each.key == key))

    settings = {'kafka.brokers': cluster.address, **QUICK_GROUPS}
    for _ in range(3):
        before = written()
        with Shop(folder, settings):  # It ends by SIGKILL.
            eventually(lambda: written() > before + 1200)
    with Shop(folder, settings) as node:
        eventually(lambda: len(first_responses(b'ada') + first_responses(b'bob')) == 2 * len(values), 120)
        assert first_responses(b'ada') == first_responses(b'bob') == values and node.stop() == 0


def processor_seconds(node):
    fields = pathlib.Path(f'/proc/{node.process.pid}/stat').read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf('SC_CLK_TCK')


def report_rate(node, count):
    eventually(lambda: processed(node))
    began = time.monotonic(), processor_seconds(node), processed(node)
    eventually(lambda: processed(node) == count, 300)
    count -= began[2]
    print(f'{count / (time.monotonic() - began[0]):.0f} records a second, '
          f'{count / (processor_seconds(node) - began[1]):.0f} in a processor second of the node', flush=True)


def test_a_backlog_is_read_and_its_rate_is_printed(cluster):
    create_topics(cluster, 'backlog', 3)
    rng = random.Random(1)
    for partition in range(3):
        cluster.produce('backlog', [connection(index / 200, f'10.3.{partition}.{rng.randrange(200)}',
                                               f'10.4.0.{rng.randrange(20)}', 443) for index in range(200_000)], partition)
    with detector(cluster, 'backlog') as node:
        report_rate(node, 600_000)


class Group:
    """Two nodes that share the partitions of the topic `kills`."""

    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name
        cluster.create(f'{name}-alerts', 2)
        cluster.create(f'{name}-dead')
        self.nodes = [self.start(), self.start()]

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        for node in self.nodes:
            node.__exit__(*failure)

    def start(self):
        return detector(self.cluster, self.name, {'detection.topic': 'kills', 'detection.replay': '1m'})

    def is_working(self):
        return all(node.metric('troupe_kafka_partitions') == 1 for node in self.nodes)

    def replace(self, index):
        self.nodes[index].__exit__(None)  # SIGKILL
        self.nodes[index] = self.start()

    def verify(self, steps):
        expected = {f'10.1.{partition}.{host}' for partition in (0, 1) for host in [*range(1, steps), 255]}
        eventually(lambda: set(alerted(self.cluster, self.name)) >= expected, 300)
        dead = f'{self.name}-dead'
        eventually(lambda: len({each.headers['troupe-id'] for each in self.cluster.records(dead)}) == 2 * steps)
        alerts = alerted(self.cluster, self.name)
        assert set(alerts) == expected
        # Only an alert that was in flight at a kill may come twice. Without the recall, most kills would repeat some.
        assert len(alerts) - len(expected) <= 2 + len(expected) // 50, alerts
        print(f'{self.name}: all {len(expected)} alerts came, and {len(alerts) - len(expected)} repetitions', flush=True)


def test_kills_of_consumers_and_brokers_lose_no_alert(cluster):
    kills, seed = int(os.environ.get('TROUPE_KILLS', 100)), int(os.environ.get('TROUPE_SEED', random.randrange(10**6)))
    print('seed', seed, flush=True)
    rng = random.Random(seed)
    cluster.create('kills', 2)

    def produce(step):
        for partition in 0, 1:
            cluster.produce('kills', step_of_traffic(step, partition), partition)

    # A group needs seconds to replace a member, so three of them read the topic and take turns.
    with contextlib.ExitStack() as stack:
        groups = [stack.enter_context(Group(cluster, f'group{number}')) for number in range(3)]
        for step in range(kills):
            group, hits_broker = groups[step % len(groups)], step % 7 == 1
            if hits_broker:  # With two brokers down, nothing could be written.
                eventually(cluster.is_whole, 300)
            elif rng.random() < 0.8:  # The other kills may fall into a rebalance.
                eventually(group.is_working, 300)
            produce(step)
            time.sleep(rng.uniform(0, rng.choice([0.005, 0.03, 0.2, 1.2])))  # amid the records, before a commit or after one
            if hits_broker:
                cluster.kill(broker := rng.choice(cluster.brokers))
                cluster.start(broker)
            else:
                group.replace(rng.randrange(2))
        produce(kills)
        for group in groups:
            group.verify(kills + 1)
    print(f'{kills} kills, {len(range(1, kills, 7))} of them of brokers', flush=True)


def passes(test, cluster):
    began = time.monotonic()
    try:
        test(cluster)
    except Exception:
        print('FAILED', test.__name__, traceback.format_exc(), flush=True)
        return False
    print('ok', test.__name__, f'{time.monotonic() - began:.0f} s', flush=True)
    return True


if __name__ == '__main__':
    tests = [test for name, test in globals().items()
             if name.startswith('test_') and re.search(os.environ.get('TROUPE_CASES', ''), name)]
    with tempfile.TemporaryDirectory() as folder, Brokers(pathlib.Path(folder)) as brokers:
        results = [passes(test, brokers) for test in tests]
    sys.exit(0 if results and all(results) else 1)
