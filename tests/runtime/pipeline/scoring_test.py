"""Runs docs/examples/scoring.cpp against the mock cluster of librdkafka."""

import os
import struct
import subprocess
import tempfile
import time

from mock_cluster import MockCluster


def payment(value):
    return b'\x09' + struct.pack('<d', value)


with tempfile.TemporaryDirectory() as folder, MockCluster({'payments': 1, 'risks': 1}) as cluster:
    cluster.produce('payments', [payment(5), payment(2000), b'\xff', payment(5)], key=b'ada')
    cluster.produce('payments', [payment(5)], key=b'bob')
    with subprocess.Popen([os.environ['SCORING'], cluster.address, f'{folder}/store.sqlite'], stdin=subprocess.PIPE,
                          stderr=subprocess.PIPE) as program:
        end = time.monotonic() + 60
        while cluster.committed('payments') < 5 and time.monotonic() < end and program.poll() is None:
            time.sleep(0.1)
        log = program.communicate(timeout=60)[1].decode()
    assert program.returncode == 0 and 'no canary' not in log, log
    risks = sorted(cluster.records('risks'), key=lambda record: record.key)
    assert [record.value for record in risks] == [b'low', b'high', b'high', b'low'], (risks, log)
    assert [record.value for record in cluster.records('troupe-dead-letters')] == [b'\xff']
    assert cluster.committed('payments') == 5
