"""Detection on librdkafka's mock cluster. TROUPE_KILLS=100 is the full count, and TROUPE_SEED repeats its choices."""

import concurrent.futures
import json
import os
import random
import struct
import time

from made_up_traffic import START, connection, scan, scan_capture
from mock_cluster import PRODUCE, MockCluster
from running_node import Node, Process, eventually, main

TOPICS = {'flows': 2, 'troupe-alerts': 2}
TOPIC_AUTHORIZATION_FAILED = 29


def alerted(cluster):
    return sorted(record.key.decode() for record in cluster.records('troupe-alerts'))


def node_on(cluster, folder, **settings):
    return Node(folder, {**cluster.settings(),
                         **{f'detection.{key}': value for key, value in {'topic': 'flows', **settings}.items()}})


def ordinary(second, count):
    return [connection(second + index / 100, f'10.3.0.{index}', f'10.4.{second % 251}.1', 443) for index in range(count)]


def step_of_traffic(step, partition):
    """20 s, in which one scan ends and the next begins. Neither half is enough for an alert. A third scan never ends."""
    return [*scan(20 * step, f'10.1.{partition}.{step}', range(11, 21)), *ordinary(20 * step + 1, 100),
            b'unreadable %d' % step,
            *scan(20 * step + 3, f'10.1.{partition}.255', range(20 * step + 1, 20 * step + 21)),
            *scan(20 * step + 19, f'10.1.{partition}.{step + 1}', range(1, 11))]


def restart_broker(cluster, rng):
    broker = [rng.choice(cluster.brokers)]
    cluster.set_running(False, broker)
    cluster.set_leader(rng.choice(list(TOPICS)), rng.randrange(2), rng.choice(cluster.brokers))
    time.sleep(rng.uniform(0, 0.3))
    cluster.set_running(True, broker)


def kill_consumers(folder, kills, seed):
    rng = random.Random(seed)
    folder /= str(seed)
    folder.mkdir()
    with MockCluster(TOPICS) as cluster:
        for step in range(kills + 1):
            with node_on(cluster, folder, replay='1m') as node:
                restart_broker(cluster, rng)  # while the group rebalances
                for partition in 0, 1:
                    cluster.produce('flows', step_of_traffic(2 * step, partition), partition)
                eventually(lambda: node.metric('troupe_kafka_records_total') > 0)
                for partition in 0, 1:
                    cluster.produce('flows', step_of_traffic(2 * step + 1, partition), partition)
                if step < kills:  # The end of this block is SIGKILL: amid the records, before a commit or after one.
                    if rng.random() < 0.3:
                        restart_broker(cluster, rng)
                    time.sleep(rng.uniform(0, rng.choice([0.03, 0.2, 1.5, 1.5])))
                    continue
                expected = sorted(f'10.1.{partition}.{host}' for partition in (0, 1)
                                  for host in [*range(1, 2 * kills + 2), 255])
                eventually(lambda: set(alerted(cluster)) >= set(expected) and node.metric('troupe_kafka_lag') == 0)
        assert alerted(cluster) == expected
        assert len(cluster.records('troupe-dead-letters')) == 4 * (kills + 1)
        return len(expected)


def test_kills_of_the_consumer_and_restarts_of_brokers_lose_no_alert_and_repeat_none(folder):
    kills, seed = int(os.environ.get('TROUPE_KILLS', 1)), int(os.environ.get('TROUPE_SEED', random.randrange(10**6)))
    print('seed', seed, flush=True)
    # A group needs seconds to replace a member, so several clusters share the kills.
    counts = [min(20, kills - done) for done in range(0, kills, 20)]
    with concurrent.futures.ProcessPoolExecutor(len(counts)) as pool:
        alerts = sum(pool.map(kill_consumers, [folder] * len(counts), counts, range(seed, seed + len(counts))))
    print(f'{kills} kills: each of {alerts} alerts came once')


def test_the_next_owner_finishes_a_begun_scan_and_does_not_report_one_that_began_before_its_replay(folder):
    with MockCluster(TOPICS) as cluster:
        for second in range(0, 6000, 600):
            cluster.produce('flows', scan(second, '10.1.0.1', range(second + 1, second + 101)))
        cluster.produce('flows', scan(5410, '10.1.0.2', range(1, 11)))
        with node_on(cluster, folder, replay='1m'):
            eventually(lambda: cluster.committed('flows') == 900)
        assert alerted(cluster) == ['10.1.0.1']
        cluster.produce('flows', scan(5411, '10.1.0.2', range(11, 21)))
        with node_on(cluster, folder, replay='1m') as node:
            eventually(lambda: node.metric('troupe_kafka_records_total') == 120)
            assert node.metric('troupe_kafka_repetitions_total') == 1
        assert alerted(cluster) == ['10.1.0.1', '10.1.0.2']


def test_a_rejected_alert_is_reported_without_its_host_and_repeats_no_later_one(folder):
    with MockCluster(TOPICS) as cluster:
        cluster.produce('flows', [b'\n'.join([*scan(0, '10.1.0.1'), *scan(20_000, '10.1.0.1')])])
        cluster.reject(PRODUCE, TOPIC_AUTHORIZATION_FAILED, times=1)
        settings = {'detection.topic': 'flows', 'kafka.properties.batch.num.messages': 1}
        with Node(folder, {**cluster.settings(), **settings}) as node:
            eventually(lambda: node.metric('troupe_kafka_outputs_total') == 2)
            line = node.wait_for('kafka_publishing_waits.*')[0]
            assert 'writing flows/0/' in line and '10.1.0.1' not in line, line
        assert alerted(cluster) == 2 * ['10.1.0.1']


def test_repeated_records_count_once_and_unreadable_ones_say_why(folder):
    with MockCluster(TOPICS) as cluster, node_on(cluster, folder, alerts_format='eve') as node:
        cluster.produce('flows', [*2 * scan(0, '10.1.0.1'), connection(0, 'nobody', '10.0.0.1', 1), b'{"hex": "00"}'])
        eventually(lambda: node.metric('troupe_detection_dropped_total') == 42 and node.metric('troupe_kafka_lag') == 0)
        assert node.metric('troupe_detection_records_total') == 40
        assert [json.loads(record.value)['src_ip'] for record in cluster.records('troupe-alerts')] == ['10.1.0.1']
        address, message = [record.headers['troupe-error'] for record in cluster.records('troupe-dead-letters')]
        assert address == "line 1: id.orig_h is 'nobody', and must be an IP address" and 'detection.baseline' in message
        assert node.stop() == 0


def test_each_alert_of_suricata_on_one_packet_counts_in_a_topic_and_in_a_followed_log(folder):
    def alerts(host):
        return [json.dumps({'timestamp': '2026-01-05T08:00:00.000000+0000', 'event_type': 'alert', 'proto': 'TCP',
                            'src_ip': host, 'src_port': 50000, 'dest_ip': '192.0.2.1', 'dest_port': 80,
                            'alert': {'signature_id': severity, 'severity': severity}}).encode() for severity in (3, 1)]

    (folder / 'eve.json').touch()
    with MockCluster(TOPICS) as cluster, node_on(cluster, folder, logs='[eve.json]') as node:
        cluster.produce('flows', alerts('10.1.0.1'))
        assert b'suricata:1' in eventually(lambda: cluster.records('troupe-alerts'))[0].value
        (folder / 'eve.json').write_bytes(b'\n'.join([*alerts('10.1.0.2'), b'']))
        node.wait_for(r'threat_detected.*10\.1\.0\.2.*suricata:1')


def test_messages_are_checked_against_the_baseline(folder):
    def message(number, kind):
        content = struct.pack('>HBBH', 0xa55a, kind, 2, number * 37 % 500)
        return json.dumps({'hex': (content + bytes([sum(content) % 256])).hex(), 't': START + number, 'direction': 'c2s',
                           'flow': 1}).encode()

    (folder / 'clean.jsonl').write_bytes(b'\n'.join(message(number, 1) for number in range(1000)))
    with MockCluster(TOPICS) as cluster, node_on(cluster, folder, baseline='clean.jsonl') as node:
        cluster.produce('flows', [message(number, 1) for number in range(1000, 1050)])
        eventually(lambda: node.metric('troupe_detection_messages_total') == 50)
        assert not alerted(cluster)
        cluster.produce('flows', [message(1050, 77)])
        alert = json.loads(eventually(lambda: cluster.records('troupe-alerts'))[0].value)
        assert (alert['engines'], alert['first_seen']) == (['baseline'], START + 1050)


def test_the_command_prints_the_scan_in_a_capture_that_is_a_record(folder):
    with MockCluster(TOPICS) as cluster, \
            Process(folder, 'detect', '--kafka', cluster.address, '--topic', 'flows', '--group', 'desk') as command:
        cluster.produce('flows', [scan_capture('10.1.0.1', '10.0.0.9')])
        command.wait_for('kind=scan source=10.1.0.1')
        assert command.stop() == 0 and alerted(cluster) == ['10.1.0.1']
        assert '1 incident in 60 flow records' in command.log()


if __name__ == '__main__':
    main(globals())
