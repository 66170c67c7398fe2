"""The mock cluster of librdkafka, whose brokers listen on loopback, and a client for it."""

import collections
import ctypes
import time
from ctypes import POINTER, byref, c_char_p, c_int, c_int32, c_int64, c_size_t, c_void_p

LIBRARY = ctypes.CDLL('librdkafka.so.1')
PRODUCER, CONSUMER = 0, 1
PRODUCE, OFFSET_COMMIT, OFFSET_FETCH = 0, 8, 9  # keys of requests
TOPIC, PARTITION, VALUE, KEY, FLAGS, TIME, HEADERS = 1, 3, 4, 5, 7, 8, 10  # kinds of `Part`
COPY, OLDEST = 2, -2
Record = collections.namedtuple('Record', 'key value headers')


class Message(ctypes.Structure):
    _fields_ = [('error', c_int), ('topic', c_void_p), ('partition', c_int32), ('value', c_void_p), ('size', c_size_t),
                ('key', c_void_p), ('key_size', c_size_t), ('offset', c_int64)]


class Position(ctypes.Structure):
    _fields_ = [('topic', c_char_p), ('partition', c_int32), ('offset', c_int64)]


class DescribedPosition(Position):
    _fields_ = [('metadata', c_char_p), ('metadata_size', c_size_t)]


class Part(ctypes.Structure):
    """An argument of rd_kafka_produceva."""
    _fields_ = [('kind', c_int), ('data', c_char_p), ('size', c_size_t), ('padding', ctypes.c_char * 48)]

    def __init__(self, kind, data=None, number=None):
        super().__init__(kind, data if number is None else number, len(data or b''))


class Handle(c_void_p):
    """ctypes turns a plain c_void_p into an int, which it would pass on with 32 bits."""


def call(name, *arguments, returns=c_int):
    function = LIBRARY['rd_kafka_' + name]
    function.restype = returns
    return function(*[each.encode() if isinstance(each, str) else each for each in arguments])


def succeed(name, *arguments):
    code = call(name, *arguments)
    assert code == 0, f'{name}: {call("err2str", code, returns=c_char_p)}'


def new_client(kind, properties):
    configuration = call('conf_new', returns=Handle)
    for name, value in {'log_level': '0', 'reconnect.backoff.max.ms': '100', **properties}.items():
        succeed('conf_set', configuration, name, value, None, c_size_t(0))
    return call('new', kind, configuration, None, c_size_t(0), returns=Handle)


def record_of(message):
    headers, found = {}, Handle()
    name, value, size = c_char_p(), c_void_p(), c_size_t()
    if call('message_headers', message, byref(found)) == 0:
        while call('header_get_all', found, c_size_t(len(headers)), byref(name), byref(value), byref(size)) == 0:
            headers[name.value.decode()] = ctypes.string_at(value, size.value).decode()
    content = message.contents
    value = content.value and ctypes.string_at(content.value, content.size)
    return Record(ctypes.string_at(content.key, content.key_size), value, headers)


class Clients:
    """Writes and reads the topics of any brokers. `partitions` has their number by the name of the topic."""

    def __init__(self, address, partitions):
        self.address, self.partitions = address, partitions
        self.producer = new_client(PRODUCER, {'bootstrap.servers': self.address, 'enable.idempotence': 'true',
                                              'message.max.bytes': '4000000', 'queue.buffering.max.messages': '1000000'})
        self.consumer = new_client(CONSUMER,
                                   {'bootstrap.servers': self.address, 'group.id': 'troupe', 'fetch.wait.max.ms': '50',
                                    'enable.auto.commit': 'false', 'enable.auto.offset.store': 'false'})
        self.readers = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for (_, partition), (topic, _) in self.readers.items():
            call('consume_stop', topic, partition)
            call('topic_destroy', topic)
        call('destroy', self.consumer)
        call('destroy', self.producer)

    def settings(self):
        """For a node. A rebalance of the mock takes a second less than a session, and its first takes 3 s."""
        properties = {'session.timeout.ms': 4000, 'heartbeat.interval.ms': 200, 'reconnect.backoff.max.ms': 200}
        return {'kafka.brokers': self.address, **{f'kafka.properties.{name}': value for name, value in properties.items()}}

    def produce(self, name, values, partition=0, key=b'', headers=None, time_ms=0):
        """A value or a key may be None. The time 0 is now."""
        for value in values:
            parts = [Part(TOPIC, name.encode()), Part(PARTITION, number=partition), Part(FLAGS, number=COPY),
                     Part(KEY, key), Part(VALUE, value), Part(TIME, number=time_ms)]
            if headers:
                added = call('headers_new', c_size_t(len(headers)), returns=Handle)
                for header, text in headers.items():
                    succeed('header_add', added, header, c_int64(-1), text, c_int64(-1))
                parts.append(Part(HEADERS, number=added.value))
            assert not call('produceva', self.producer, (Part * len(parts))(*parts), c_size_t(len(parts)), returns=c_void_p)
        succeed('flush', self.producer, 120_000)

    def offsets(self, name, partition):
        """The first offset and the one behind the last, or None if the leader does not answer."""
        first, end = c_int64(), c_int64()
        if call('query_watermark_offsets', self.producer, name, partition, byref(first), byref(end), 5000) == 0:
            return first.value, end.value
        response = Handle()  # The client may remember an earlier leader.
        if call('metadata', self.producer, 1, None, byref(response), 5000) == 0:
            call('metadata_destroy', response)
        time.sleep(0.1)
        return None

    def end(self, name, partition):
        # The first attempts may meet a connection that a restart has closed.
        return next(filter(None, (self.offsets(name, partition) for _ in range(300))))[1]

    def records(self, name):
        """All that the topic has now."""
        return [record for partition in range(self.partitions[name]) for record in self.read(name, partition)]

    def read(self, name, partition):
        if (name, partition) not in self.readers:
            topic = call('topic_new', self.consumer, name, None, returns=Handle)
            succeed('consume_start', topic, partition, c_int64(OLDEST))
            self.readers[name, partition] = topic, {}
        topic, records = self.readers[name, partition]
        end = self.end(name, partition)
        while next(reversed(records), -1) + 1 < end:
            message = call('consume', topic, partition, 60_000, returns=POINTER(Message))
            if message.contents.error == 0:
                records[message.contents.offset] = record_of(message)
            call('message_destroy', message)
        return list(records.values())

    def set_committed(self, name, offset, metadata=''):
        """For partition 0, while the group has no member."""
        positions = call('topic_partition_list_new', 1, returns=Handle)
        position = call('topic_partition_list_add', positions, name, 0, returns=POINTER(DescribedPosition)).contents
        position.offset, position.metadata, position.metadata_size = offset, metadata.encode(), len(metadata)
        succeed('commit', self.consumer, positions, 0)
        position.metadata = None  # The list would free it.
        call('topic_partition_list_destroy', positions)

    def committed(self, name, partition=0):
        positions = call('topic_partition_list_new', 1, returns=Handle)
        position = call('topic_partition_list_add', positions, name, partition, returns=POINTER(Position))
        succeed('committed', self.consumer, positions, 60_000)
        offset = position.contents.offset
        call('topic_partition_list_destroy', positions)
        return max(offset, 0)


class MockCluster(Clients):
    def __init__(self, topics, brokers=3):
        """`topics` has the number of partitions by name."""
        self.host = new_client(PRODUCER, {})
        self.cluster = call('mock_cluster_new', self.host, brokers, returns=Handle)
        self.brokers = range(1, brokers + 1)
        partitions = {'troupe-dead-letters': 1, **topics}
        for name, count in partitions.items():
            succeed('mock_topic_create', self.cluster, name, count, brokers)
        super().__init__(call('mock_cluster_bootstraps', self.cluster, returns=c_char_p).decode(), partitions)

    def __exit__(self, *_):
        super().__exit__()
        call('mock_cluster_destroy', self.cluster)
        call('destroy', self.host)

    def set_running(self, is_running, brokers=None):
        for broker in brokers or self.brokers:
            succeed('mock_broker_set_up' if is_running else 'mock_broker_set_down', self.cluster, broker)

    def set_leader(self, name, partition, broker):
        succeed('mock_partition_set_leader', self.cluster, name, partition, broker)

    def reject(self, request, code, times=10_000):
        """Answers these requests with the error, until it is None."""
        if code is None:
            call('mock_clear_request_errors', self.cluster, request)
        else:
            call('mock_push_request_errors_array', self.cluster, request, c_size_t(times), (c_int * times)(*[code] * times))
