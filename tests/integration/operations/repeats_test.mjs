// A request that comes again and again is neither parsed nor encoded anew, and no client can tell.
import assert from 'node:assert/strict';
import test from 'node:test';
import { eventually, startNode } from './running_node.mjs';

test('repeats have their own ids, are counted, and obey use_cache, invalidation and rate limits', async context => {
  const node = await startNode(context);
  const ask = async query => {
    const response = await node.discover(query);
    const [{ result }] = JSON.parse(response.text).results;
    assert.equal(result.request_id, response.headers.get('X-Request-Id'));
    return result;
  };
  const [first, second, third, fourth] = [await ask(), await ask(), await ask(), await ask()];
  assert.deepEqual([first, second, third, fourth].map(result => result.from_cache), [false, true, true, true]);
  assert.ok(fourth.age_ms > third.age_ms);
  assert.deepEqual(fourth.format, first.format);
  await eventually(async () => (await node.call('/metrics')).text.includes('troupe_requests_total{outcome="cached"} 3\n'));
  assert.equal((await ask('&use_cache=false')).from_cache, false);
  await node.call('/v1/cache/invalidate', { method: 'POST', token: node.token() });
  assert.deepEqual([await ask(), await ask(), await ask()].map(result => result.from_cache), [false, true, true]);

  const limited = await startNode(context, 'rate_limit: {per_client: 1, client_burst: 4}');
  await eventually(async () => (await limited.discover()).status === 429);
});
