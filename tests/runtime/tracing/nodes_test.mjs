// Real nodes against OpenTelemetry's SDK and schema, Prometheus and Chromium. docs/images/traces.png is the screenshot
// that this test leaves in its working directory.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { createRequire } from 'node:module';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { eventually, readText, run, startMember, startNode, startProcess, temporaryFolder } from '../../integration/operations/running_node.mjs';

const load = createRequire(`${process.cwd()}/`);
const otel = load('@opentelemetry/api');
const sdk = load('@opentelemetry/sdk-trace');
const { W3CTraceContextPropagator } = load('@opentelemetry/core');
const { JsonTraceSerializer } = load('@opentelemetry/otlp-transformer');
// This is an alias of an older otlp-transformer. Current ones have no code generated from OTLP's schema, and cannot decode a request.
const { ExportTraceServiceRequest: Request, ExportTraceServiceResponse: Response } =
  load('otlp-schema/build/src/generated/root.js').opentelemetry.proto.collector.trace.v1;

const shop = process.env.TROUPE_SHOP;
const ids = ['traceId', 'spanId', 'parentSpanId'];
const valuesOf = attributes => Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]]));
const keysIn = value => typeof value !== 'object' ? [] : Object.entries(value).flatMap(([key, inner]) => [key, ...keysIn(inner)]);

function saved(text, mode) {
  const file = path.join(temporaryFolder(), 'file');
  fs.writeFileSync(file, text, { mode });
  return file;
}

function decode(body, isJson) {
  const json = isJson && JSON.parse(body, (key, value) => ids.includes(key) ? Buffer.from(value, 'hex') : value);
  const decoded = Request.toObject(isJson ? Request.fromObject(json) : Request.decode(body), { longs: String, arrays: true });
  const known = new Set(keysIn(decoded));
  assert.deepEqual(keysIn(json).filter(key => !known.has(key)), []);
  return decoded.resourceSpans.flatMap(({ resource, scopeSpans }) => scopeSpans[0].spans.map(span => ({
    ...span, ...Object.fromEntries(ids.map(key => [key, span[key]?.toString('hex')])),
    ...valuesOf(resource.attributes), ...valuesOf(span.attributes) })));
}

/** Its `answers` are used up one by one. After them it accepts everything. */
async function startCollector(context, tls) {
  const collector = { spans: [], requests: [], answers: [] };
  const server = (tls ? https : http).createServer(tls ?? {}, async (request, response) => {
    const body = await buffer(request).catch(() => null);
    if (!body) return; // The node was killed.
    const { headers } = request;
    const spans = decode(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body, headers['content-type'] === 'application/json');
    collector.requests.push({ url: request.url, headers, spans, time: performance.now() });
    collector.spans.push(...spans);
    (collector.answers.shift() ?? (() => response.end()))(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return Object.assign(collector, { url: `http${tls ? 's' : ''}://127.0.0.1:${server.address().port}` });
}

async function startShop(context, name, variables, settings, cluster) {
  const assignments = Object.entries({ BSP_SCHEDULE_DELAY: 1, SERVICE_NAME: 'shop', ...variables }).map(([key, value]) => `${key === 'http_proxy' ? '' : 'OTEL_'}${key}='${value}'`);
  const node = await startMember(context, name, cluster, settings, saved(`#!/bin/sh\n${assignments.join(' ')} exec '${shop}' "$@"\n`, 0o700));
  return Object.assign(node, {
    trace: (...args) => node.troupe('trace', ...args, '--node', node.url),
    spans: outcome => node.metric(`troupe_tracing_spans_total{outcome="${outcome}"}`),
    async buy(item, headers) {
      const response = await node.call('/v1/services/checkout',
        { method: 'POST', body: `"${item}"`, token: node.token(), headers: { 'Content-Type': 'application/json', ...headers } });
      return { ...response, trace: response.headers.get('traceparent').split('-')[1] };
    },
  });
}

function newTracer() {
  const exporter = new sdk.InMemorySpanExporter();
  return { exporter, tracer: new sdk.TracerProvider({ spanProcessors: [new sdk.SimpleSpanProcessor({ exporter })] }).getTracer('test') };
}

test('three nodes', async context => {
  const [key, certificate] = [saved(''), saved('')];
  run('openssl', ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=test', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', certificate]);
  const collector = await startCollector(context, { key: readText(key), cert: readText(certificate), ca: readText(certificate), requestCert: true });
  const common = {
    EXPORTER_OTLP_ENDPOINT: collector.url, EXPORTER_OTLP_CERTIFICATE: certificate, EXPORTER_OTLP_CLIENT_CERTIFICATE: certificate,
    EXPORTER_OTLP_CLIENT_KEY: key, EXPORTER_OTLP_HEADERS: 'api-key=the%20key', RESOURCE_ATTRIBUTES: 'deployment.environment.name=trial' };
  const store = { file: path.join(temporaryFolder(), 'store.sqlite'), timeout: '30s' };
  const start = (name, service, variables, join) =>
    startShop(context, name, { ...common, ...variables }, { store, shop: { service }, tracing: { rate: 0, slow: '1h' } }, { join });
  const first = await start('node-1', 'checkout', {});
  const second = await start('node-2', 'stock', { EXPORTER_OTLP_PROTOCOL: 'http/json' }, first.address);
  const third = await start('node-3', 'ledger', { EXPORTER_OTLP_COMPRESSION: 'gzip' }, first.address);
  for (const node of [first, second, third]) {
    await node.sees('up up up');
    await eventually(async () => (await node.view()).members.every(({ services }) => services.length === 2));
  }
  await first.buy('tea'); // The first use of the store has one more span.
  const exported = trace => collector.spans.filter(span => span.traceId === trace);

  await context.test('a crash and a retry give one trace without orphans, below a span of the SDK', async () => {
    const parent = newTracer().tracer.startSpan('click');
    const { traceId, spanId } = parent.spanContext();
    const headers = { tracestate: 'vendor=7' };
    new W3CTraceContextPropagator().inject(otel.trace.setSpan(otel.ROOT_CONTEXT, parent), headers, otel.defaultTextMapSetter);
    headers.traceparent = headers.traceparent.replace(/01$/, '03'); // with the flag "random"
    const response = await first.buy('fragile', headers);
    assert.equal(response.status, 200);
    await eventually(() => exported(traceId).length >= 14);
    const spans = exported(traceId).sort((a, b) => a.startTimeUnixNano.localeCompare(b.startTimeUnixNano));
    const outline = id => spans.filter(span => span.parentSpanId === id).map(span => `${span.name}(${outline(span.spanId)})`).join(' ');
    assert.equal(outline(spanId),
      'POST /v1/services/checkout(checkout(attempt(reserve(stock(stock(stock(attempt() attempt(ledger(ledger(ledger(attempt(sqlite()))))))))))))');
    assert.deepEqual(spans.filter(span => span.status?.code === 2).map(span =>
      [span['service.instance.id'], span['troupe.version'], span['error.type'], span.events[0].name]), [['node-2', '2.0', 'crashed', 'exception']]);
    assert.equal(spans.find(span => span.name === 'reserve')['shop.count'], '2');
    assert.ok(spans.every(span => span['service.name'] === 'shop' && span['deployment.environment.name'] === 'trial'));
    assert.ok(spans.every(span => Math.abs(span.startTimeUnixNano / 1e6 - Date.now()) < 600_000));
    assert.doesNotMatch(JSON.stringify(spans), new RegExp(`secret|fragile|${first.token()}`));
    assert.deepEqual(new Set(collector.requests.map(({ url, headers: sent }) => [url, sent['api-key'], sent['content-type'], sent['content-encoding']].join())),
      new Set(['json,', 'x-protobuf,', 'x-protobuf,gzip'].map(form => `/v1/traces,the key,application/${form}`)));
    const booking = spans.find(span => span.name === 'sqlite').parentSpanId;
    assert.equal(response.text, `"00-${traceId}-${booking}-03 ot=th:0,vendor=7 "`);
    await third.logs(new RegExp(`booked .*trace=${traceId} span=${booking}`));
    const shown = await eventually(() => third.trace('show', traceId).match(/.*14 spans.*/s));
    assert.match(shown[0], /attempt 1 .* crashed/);
  });

  await context.test('a failure at the first node keeps the good spans of the others, also after a malformed traceparent', async () => {
    const response = await first.buy('unpaid', { traceparent: '00-nonsense', tracestate: 'vendor=7' });
    assert.deepEqual([response.status, response.headers.get('tracestate')], [500, null]);
    await eventually(() => exported(response.trace).length === 13);
    assert.match(second.trace('why', response.trace), /^checkout on node-1, version 1.0, failed/);
  });

  await context.test('the commands name the cause, from the cluster and from a file', async () => {
    for (let count = 0; count < 4; ++count) await first.buy('poison');
    await first.buy('fragile');
    const cause = /^stock on node-2, version 2.0, crashed.*; 4 failures.* of POST \/v1\/services\/checkout follow from it/;
    assert.match(first.trace('why'), cause);
    assert.match(first.trace('why', '--file', saved(first.trace('export'))), cause);
    assert.match(first.trace('list', '--failed', '--limit', '1'), /inner error\n.*latest of 7/);
    assert.match(first.trace('latency'), /^stock +7 +4 /m);
    assert.throws(() => first.trace('show', 'abc'), /32 hexadecimal digits/);
    assert.throws(() => first.trace('why', '--last', 'soon'), /last: expected a time/);
  });

  await context.test('Prometheus gets exemplars that lead to kept traces', async inner => {
    const config = { scrape_configs: [{ job_name: 'shop', scrape_interval: '200ms', static_configs: [{ targets: [`127.0.0.1:${first.port}`] }] }] };
    const prometheus = startProcess(inner, 'prometheus', [`--config.file=${saved(JSON.stringify(config))}`,
      `--storage.tsdb.path=${temporaryFolder()}`, '--web.listen-address=127.0.0.1:0', '--enable-feature=exemplar-storage']);
    await eventually(() => prometheus.output.includes('ready to receive web requests'));
    const [, address] = await eventually(() => prometheus.output.match(/address=(127\.0\.0\.1:[1-9]\d*)/));
    for (const histogram of ['troupe_service_seconds', 'troupe_http_request_seconds']) {
      const series = await eventually(async () => (await (await fetch(`http://${address}/api/v1/query_exemplars?query=${histogram}_bucket`)).json()).data?.[0]);
      assert.match(first.trace('show', series.exemplars[0].labels.trace_id), /reserve/);
    }
    assert.doesNotMatch((await first.call('/metrics')).text, /trace_id/);
    const open = 'application/openmetrics-text';
    for (const [accept, expected] of [[`application/vnd.google.protobuf,${open};version=1.0.0;q=0.8,text/plain;q=0.5,*/*;q=0.1`, open],
      [`text/plain,${open}`, open], [`${open};q=0.4,text/plain;q=0.5`, 'text/plain'], [`${open};q=0`, 'text/plain']]) {
      const response = await fetch(`http://127.0.0.1:${first.port}/metrics`, { headers: { accept } });
      assert.equal(response.headers.get('Content-Type').split(';')[0], expected, accept);
    }
  });

  const executablePath = process.env.PATH.split(':').map(folder => path.join(folder, 'chromium')).find(fs.existsSync);
  await context.test('the page shows the cause, the map and a waterfall', { skip: !executablePath && 'there is no chromium in PATH' }, async inner => {
    const browser = await load('playwright-core').chromium.launch(
      { executablePath, args: ['--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] });
    inner.after(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1200, height: 860 } });
    await page.addInitScript(`sessionStorage.setItem('token', '${first.token()}')`);
    await page.goto(`${first.url}/#traces`);
    await page.getByRole('img', { name: 'checkout calls stock' }).waitFor();
    await page.getByText('stock on node-2, version 2.0, crashed').first().waitFor();
    await page.getByRole('button', { name: 'POST /v1/services/checkout' }).first().click();
    await page.getByText('attempt 2').waitFor();
    await page.screenshot({ path: 'traces.png' });
    await page.evaluate(load('axe-core').source);
    assert.deepEqual((await page.evaluate('axe.run()')).violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
  });

  await context.test('a member that is gone is named as missing', async () => {
    third.child.kill('SIGKILL');
    await third.child.ended;
    assert.deepEqual(JSON.parse(first.trace('why', '--json')).missing_members, ['node-3']);
  });
});

test('a baseline outlasts a restart and a backup, but no erasure, and leaves out rows that it cannot read', async context => {
  const store = { file: path.join(temporaryFolder(), 'store.sqlite'), timeout: '30s' };
  const start = every => startNode(context, JSON.stringify({ store, tracing: { sampler: 'all', baseline_every: every } }));
  const sql = statement => run('python3', ['-c', `import sqlite3, sys
print(*sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None).execute(sys.argv[2]).fetchone() or ())`, store.file, statement]);
  const rows = () => Number(sql("SELECT count(*) FROM tracing_baseline WHERE names LIKE '%discovery%'"));
  const first = await start('1s');
  const order = (...args) => first.troupe(...args, '--set', `store.file=${store.file}`);
  order('store', 'migrate');
  await eventually(async () => {
    for (let count = 0; count < 5; ++count) await first.discover();
    await setTimeout(500);
    return rows() >= 5;
  });
  first.child.kill('SIGTERM');
  await first.child.ended;
  const backup = path.join(temporaryFolder(), 'backup');
  order('store', 'backup', backup);
  store.file = path.join(temporaryFolder(), 'restored.sqlite');
  order('store', 'restore', backup);
  sql('UPDATE tracing_baseline SET version = 2 WHERE trace = (SELECT min(trace) FROM tracing_baseline)');
  sql("UPDATE tracing_baseline SET spans = x'ff' WHERE trace = (SELECT max(trace) FROM tracing_baseline)");
  const second = await start('1h');
  await second.discover();
  const compared = () => JSON.parse(second.troupe('trace', 'why', '--json', '--node', second.url)).baseline_traces;
  assert.equal(await eventually(compared), Number(sql('SELECT count(*) FROM tracing_baseline')) - 2);
  await eventually(() => /trace_baseline_unusable .*left out: 2/.test(second.log()));
  second.troupe('privacy', 'erase', 'discovery', '--reason', 'test', '--node', second.url);
  assert.deepEqual([rows(), compared()], [0, 0]);
});

for (const protocol of ['http/protobuf', 'http/json']) {
  test(`a collector that fails is treated as the specification says, with ${protocol}`, async context => {
    const collector = await startCollector(context);
    const node = await startShop(context, 'alone', { BSP_MAX_EXPORT_BATCH_SIZE: 1, EXPORTER_OTLP_TIMEOUT: 600_000 },
      { tracing: { endpoint: collector.url, protocol, memory_bytes: '1MiB' } });
    const partial = { partialSuccess: { rejectedSpans: '1' } };
    collector.answers.push(
      response => response.writeHead(429, { 'Retry-After': 2 }).end(),
      response => response.writeHead(400).end(),
      response => response.end(protocol === 'http/json' ? JSON.stringify(partial) : Response.encode(Response.fromObject(partial)).finish()),
      response => response.writeHead(200, { 'Content-Length': 9 }).write('x', () => response.destroy()),
      () => undefined);
    const fail = () => node.call('/v1/services/checkout?deadline_ms=20',
      { method: 'POST', body: '""', token: node.token(), headers: { 'Content-Type': 'application/json' } });
    await eventually(async () => await fail() && await node.spans('kept') >= 3);
    await eventually(() => collector.requests.length === 5);
    const sent = collector.spans.map(span => span.spanId);
    assert.deepEqual(sent.map(id => sent.indexOf(id)), [0, 0, 2, 3, 3]);
    assert.ok(collector.requests[1].time - collector.requests[0].time >= 2000);
    assert.equal(await node.spans('export_rejected'), 2);
    assert.match((await node.call('/health')).text, /the collector is not reached/);

    // The collector now hangs. Requests go on, and so does a stop.
    await eventually(async () => await Promise.all(Array.from({ length: 10 }, fail)) && await node.spans('export_queue_full') > 0);
    assert.ok(await node.metric('troupe_tracing_memory_bytes') <= 1 << 20);
    node.child.kill('SIGTERM');
    assert.deepEqual(await node.child.ended, [0, null]);
    assert.match(node.log(), /spans_not_exported/);
  });
}

test('a stop exports the rest, and a collector on loopback gets its key without the proxy', async context => {
  const [collector, proxy] = [await startCollector(context), await startCollector(context)];
  const node = await startShop(context, 'alone',
    { http_proxy: proxy.url, EXPORTER_OTLP_ENDPOINT: collector.url, EXPORTER_OTLP_HEADERS: 'api-key=key', BSP_SCHEDULE_DELAY: 600_000 });
  assert.match(readText(`/proc/${node.child.pid}/environ`), /(^|\0)http_proxy=http/);
  await eventually(async () => await node.call('/v1/services/checkout?deadline_ms=20',
    { method: 'POST', body: '""', token: node.token(), headers: { 'Content-Type': 'application/json' } }) && await node.spans('kept') > 0);
  assert.equal(collector.requests.length, 0);
  node.child.kill('SIGTERM');
  await node.child.ended;
  assert.deepEqual([proxy, collector].map(({ requests }) => requests.map(({ headers }) => headers['api-key'])), [[], ['key']]);
});

test('a file that the SDK has written is analysed, and a broken one is rejected with the place', () => {
  const { tracer, exporter } = newTracer();
  for (let second = 0; second < 100; ++second) {
    const startTime = Date.UTC(2026, 0, 1, 0, 0, second);
    const root = tracer.startSpan('GET /cart', { kind: otel.SpanKind.SERVER, startTime });
    const query = tracer.startSpan('SELECT \x1b[2J', { kind: otel.SpanKind.CLIENT, startTime, attributes: { 'db.system.name': 'mysql', tables: ['a'] } },
      otel.trace.setSpan(otel.ROOT_CONTEXT, root));
    for (const span of [query, root]) span.setStatus(second < 88 ? { code: 0 } : { code: 2, message: 'locked' }).end(startTime + 25);
  }
  const text = Buffer.from(JsonTraceSerializer.serializeRequest(exporter.getFinishedSpans())).toString();
  const analyse = (content, ...args) => run(shop, ['trace', ...args, '--file', saved(content)]);
  for (const form of [text, `[${text}]`, `${text}\r\n{}\r\n`, `\ufeff${JSON.stringify(JSON.parse(text), null, 2)}`]) {
    assert.match(analyse(form, 'why'), /^mysql failed first \(locked\); 12 failures of GET \/cart follow/);
  }
  assert.match(analyse(text, 'latency'), /SELECT.* 100 +12 +25 ms/);
  const shown = analyse(text.replace('endTimeUnixNano', 'other'), 'show', exporter.getFinishedSpans()[0].spanContext().traceId);
  assert.ok(shown.includes('never ended') && !shown.includes('\x1b'), shown);
  const piped = JSON.parse(run('sh', ['-c', `gzip < '${saved(`${text}\n${text.slice(0, 99)}`)}' | '${shop}' trace list --json --file -`]));
  assert.deepEqual([piped.matches, piped.warnings], [100, ['standard input: it is cut off at line 2; the whole spans before that are used (200)']]);
  for (const [content, reason] of [
    [`${text}\n${text.slice(0, 99)}\n${text}`, /line 2: the JSON cannot be read/],
    [Buffer.from(`\ufeff${text}`, 'utf16le'), /iconv -f UTF-16/], ['{"rows": []}', /save the traces as OTLP JSON/],
    [text.replace(/"traceId":"\w+"/, `"traceId":"${'0'.repeat(32)}"`), /needs a traceId/], ['{}', /it has no span/]]) {
    assert.throws(() => analyse(content, 'list'), reason);
  }
});

test('a file is compared with a baseline, and says so if it has none', () => {
  const recording = (serviceName, duration, name = 'get') => saved(JSON.stringify(Array.from({ length: 30 }, (_, second) => ({
    traceId: `${second + 1}`.padStart(32, '0'), id: '1'.repeat(16), name, timestamp: 1.7e15 + second * 1e6, duration, localEndpoint: { serviceName } }))));
  const slow = recording('stock', 200_000);
  const explain = (...args) => run(shop, ['trace', 'why', '--file', slow, ...args]);
  assert.match(explain(), /no healthy period.*stock +100.* 200 ms/s);
  assert.match(explain('--baseline', recording('stock', 4000)), /^stock was slow, with 200 ms instead of 4 ms.* or earlier, last seen .*baseline of 30 traces/s);
  assert.match(explain('--baseline', recording('stock', 4000, 'put')), /too few calls of these operations/);
  assert.throws(() => explain('--baseline', saved('{}')), /it has no span/);
  assert.throws(() => explain('--baseline', slow), /another file/);
  assert.throws(() => run(shop, ['trace', 'why', '--baseline', slow]), /needs --file/);
});

test('the stages of a discovery are spans', async context => {
  const node = await startNode(context);
  const shown = node.troupe('trace', 'show', (await node.discover()).headers.get('traceparent'), '--node', node.url);
  assert.match(shown, /^POST \/v1\/discover .*\n {2}discovery [^]*^ {4}\S*grammar .*\n {6}attempt 1/m);
  assert.doesNotMatch(shown, /missing/);
});
