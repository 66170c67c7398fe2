"""An installation with the commands and requests that the tests of learning use."""

import base64
import functools
import json
import pathlib
import urllib.error
import urllib.parse
import urllib.request

from installation import Installation

ROOT = pathlib.Path(__file__).resolve().parents[3]


def findings_of(rule, count, **members):
    return [{'rule': rule, 'source': f'10.0.{i // 200}.{i % 200 + 1}', **members} for i in range(count)]


def write_findings(folder, findings, end=''):
    (folder / 'in.jsonl').write_text(''.join(json.dumps(each) + '\n' for each in findings) + end)


class Team(Installation):
    def add(self, findings, *words, end='', code=0):
        write_findings(self.folder, findings, end)
        return self.run('findings', 'import', 'in.jsonl', *words, code=code)

    def json(self, *words):
        return json.loads(self.run(*words, '--json'))

    def listed(self, *words):
        return self.json('findings', 'list', *words)

    def ask(self, token, method, path, body=None, kind='application/json'):
        """Returns the status and the text from the latest node."""
        headers = {'Content-Type': kind, **({'Authorization': f'Bearer {token}'} if token else {})}
        request = urllib.request.Request(self.nodes[-1].url + path, body, headers, method=method)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60)
        except urllib.error.HTTPError as rejection:
            response = rejection
        return response.status, response.read().decode(errors='replace')

    def post(self, path, **parameters):
        token = (self.folder / 'troupe/token').read_text().strip()
        return self.ask(token, 'POST', f'{path}?{urllib.parse.urlencode(parameters)}')[0]

    def token(self, *words):
        return self.run('token', *words).strip()

    def send_input(self, token, path, query=''):
        """Returns the status of a request that would bring a finding."""
        capture = (ROOT / 'tests/captures/modbus_rtu.pcap').read_bytes()
        flow = {'id.orig_h': '10.0.0.1', 'id.orig_p': 50000, 'id.resp_h': '10.0.0.2', 'proto': 'tcp', 'conn_state': 'REJ'}
        scan = ''.join(json.dumps({'ts': 1e9 + port / 100, 'id.resp_p': port, **flow}) + '\n' for port in range(1, 400))
        body = {'/v1/discover': (capture, 'application/vnd.tcpdump.pcap'), '/v1/detect': (scan.encode(), 'text/plain'),
                '/v1/discover/batch': (json.dumps({'inputs': [{'capture': base64.b64encode(capture).decode()}]}).encode(),)}
        deadline = 'deadline_ms=50000&' * ('discover' in path)
        return self.ask(token, 'POST', f'{path}?{deadline}{query}'.rstrip('?&'), *body.get(path, [b'{"context": {}}']))[0]

    def projects(self):
        return self.sql('SELECT project FROM learning_projects ORDER BY 1')

    def job(self, name):
        return self.run('jobs', 'run', f'learning-{name}', '--node', self.nodes[0].url)


def with_team(test):
    @functools.wraps(test)
    def wrapper(folder):
        with Team(folder) as team:
            team.settings = {'store.file': 'store.sqlite', 'store.timeout': '30s', 'jobs.enabled': 'false'}
            test(team)
    return wrapper
