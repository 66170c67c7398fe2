"""A node of the program in the variable TROUPE, and the runner of tests that mostly wait for one."""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import traceback
import urllib.error
import urllib.request

PROGRAM = os.path.abspath(os.environ['TROUPE'])


def eventually(condition, seconds=60):
    deadline = time.monotonic() + seconds
    pause = 0.01
    while not (value := condition()):
        assert time.monotonic() < deadline, 'the condition did not come true'
        time.sleep(pause := min(1.5 * pause, 0.2))
    return value


def arguments_of(settings):
    return [word for key, value in settings.items() for word in ('--set', f'{key}={value}')]


def within(folder):
    return {'cwd': folder, 'env': {**os.environ, 'XDG_STATE_HOME': str(folder)}}


def run(folder, *arguments):
    return subprocess.run([PROGRAM, *arguments], **within(folder), capture_output=True, text=True, timeout=120, check=False)


class Process:
    program = PROGRAM

    def __init__(self, folder, *arguments):
        with tempfile.NamedTemporaryFile(dir=folder, suffix='.out', delete=False) as output:
            self.output = pathlib.Path(output.name)
            self.process = subprocess.Popen(['setpriv', '--pdeathsig', 'KILL', self.program, *arguments],
                                            **within(folder), stdout=output, stderr=output)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.process.kill()
        self.process.wait()
        if failure:
            print(*[line for line in self.log().splitlines() if 'http_request' not in line][-12:], sep='\n')

    def log(self):
        return self.output.read_text()

    def wait_for(self, pattern):
        eventually(lambda: re.search(pattern, self.log()) or self.process.poll() is not None)
        found = re.search(pattern, self.log())
        assert found, self.log()
        return found

    def stop(self):
        self.process.terminate()
        return self.process.wait(60)


class Node(Process):
    def __init__(self, folder, settings, *arguments):
        super().__init__(folder, 'node', *arguments_of({'http.port': 0, **settings}), *arguments)
        self.url = self.wait_for(r'listens on (http://\S+)\s')[1]
        self.login = {'Authorization': 'Bearer ' + (folder / 'troupe/token').read_text().strip()}

    def request(self, path, body=None, **headers):
        """Returns status and text. It reads with the administrator's token, and posts without one."""
        headers = {**(self.login if body is None else {}), **headers}
        request = urllib.request.Request(self.url + path, body, {'Content-Type': 'application/octet-stream', **headers})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as response:
            return response.code, response.read().decode()

    def json(self, path, body=None):
        status, text = self.request(path, body)
        assert status == 200, text
        return json.loads(text)

    def health(self):
        return self.request('/health')[1]

    def metric(self, name):
        """The sum of the series that begin with this text."""
        return sum(float(line.split()[-1]) for line in self.request('/metrics')[1].splitlines() if line.startswith(name))


def run_test(test):
    with tempfile.TemporaryDirectory() as folder:
        try:
            test(pathlib.Path(folder))
        except Exception:
            print('FAILED', test.__name__, traceback.format_exc(), flush=True)
            return False
    print('ok', test.__name__, flush=True)
    return True


def main(names):
    """Runs the functions test_* side by side, each with a folder. An argument selects by a part of the name."""
    tests = [test for name, test in names.items() if name.startswith('test_') and ''.join(sys.argv[1:]) in name]
    # Not threads: a fork in one would hold the port that a mock broker of another binds again, which aborts the mock.
    with concurrent.futures.ProcessPoolExecutor(len(tests)) as pool:
        sys.exit(0 if all(list(pool.map(run_test, tests))) else 1)
