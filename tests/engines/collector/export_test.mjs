// What the Collector decodes from the export of a node must be what the node has kept.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { capture, eventually, program, startNode, startProcess, temporaryFolder } from '../../integration/operations/running_node.mjs';
import { freePort } from '../../support/free_port.mjs';

const trace = '4bf92f3577b34da6a3ce929d0e0e4736';

function saved(text, mode) {
  const file = path.join(temporaryFolder(), 'file');
  fs.writeFileSync(file, text, { mode });
  return file;
}

// The Collector leaves out what is empty.
const withoutEmpty = (key, value) => ['', '[]', '{}', '""'].includes(JSON.stringify(value)) ? undefined : value;
const spansIn = lines => lines.flatMap(line => JSON.parse(line, withoutEmpty).resourceSpans)
  .flatMap(({ resource, scopeSpans }) => scopeSpans.flatMap(({ scope, spans }) => spans.map(span => ({ resource, scope, ...span }))))
  .filter(span => span.traceId === trace).sort((a, b) => a.spanId.localeCompare(b.spanId));

for (const protocol of ['http/protobuf', 'http/json', 'grpc']) {
  for (const compression of ['none', 'gzip']) {
    test(`${protocol} with compression ${compression}`, async context => {
      const address = `127.0.0.1:${await freePort()}`;
      const receiver = startProcess(context, process.env.RECEIVER, [address, protocol.split('/')[0]]);
      await eventually(() => receiver.output.startsWith('ready\n'));
      const received = () => receiver.output.split('\n').slice(1, -1);
      const variables = { ENDPOINT: `http://${address}`, PROTOCOL: protocol, COMPRESSION: compression, TIMEOUT: 0 };
      const assignments = Object.entries(variables).map(([key, value]) => `OTEL_EXPORTER_OTLP_${key}=${value}`).join(' ');
      const node = await startNode(context, '{}', saved(
        `#!/bin/sh\n${assignments} OTEL_BSP_SCHEDULE_DELAY=0 OTEL_SERVICE_NAME=café OTEL_PROPAGATORS=tracecontext,b3 exec '${program}' "$@"\n`, 0o700));
      const headers = { 'Content-Type': 'application/vnd.tcpdump.pcap', traceparent: `00-${trace}-00f067aa0ba902b7-03`, tracestate: 'vendor=7' };
      assert.equal((await node.call('/v1/discover?deadline_ms=30000', { method: 'POST', body: capture, headers })).status, 200);

      const kept = () => spansIn([node.troupe('trace', 'export', trace, '--node', node.url)]);
      await eventually(() => spansIn(received()).some(span => span.kind === 2) && spansIn(received()).length === kept().length);
      const spans = spansIn(received());
      assert.deepEqual(spans, kept());
      assert.ok(spans.length > 5 && spans.every(span => (span.flags & 3) === 3));
      const show = (...source) => JSON.parse(node.troupe('trace', 'show', trace, '--json', ...source)).spans.map(span => ({ ...span, notes: [] }));
      assert.deepEqual(show('--file', saved(received().join('\n'))), show('--node', node.url));
      const health = (await node.call('/health')).text;
      assert.match(health, /OTEL_PROPAGATORS has b3, which is ignored/);
      assert.doesNotMatch(health, /the collector|must be/);
    });
  }
}
