// What the clients do when a connection that they have kept ends.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import test from 'node:test';
import { listen, newCertificate, startCaller } from './peers.mjs';

const certificate = newCertificate('bank');
const lost = /^unavailable: .*Server returned nothing/;

/** It responds to /together/N when N requests wait. Each of its `faults` takes the place of one response. */
async function startBank(context, scheme, allowHTTP1 = true) {
  const server = scheme === 'http' ? http.createServer({ keepAliveTimeout: 0 }) : http2.createSecureServer({ ...certificate, allowHTTP1 });
  const bank = await listen(context, scheme, server);
  const waiting = [];
  bank.on('request', (request, response) => request.resume().on('end', () => {
    bank.booked.push(request);
    if (bank.faults.length > 0) return bank.faults.shift()(request.socket);
    if (waiting.push(response) >= Number(request.url.split('/')[2] ?? 1)) waiting.splice(0).forEach(each => each.end());
  }));
  return Object.assign(bank, { booked: [], faults: [] });
}

for (const [kind, kept] of [['service', 8], ['blocking', 1]]) { // libcurl gives up after 6 connections.
  for (const scheme of ['http', 'https']) {
    const scenario = (name, body) => test(`${kind}, ${scheme}: ${name}`, async context => {
      const bank = await startBank(context, scheme);
      const call = startCaller(context, kind, bank.url, certificate.file);
      const openConnections = async () => {
        assert.match(await call(`POST /together/${kept}`, kept), /^(200 ?)+$/);
        return bank.booked.splice(0).map(request => request.socket);
      };
      await body(bank, call, openConnections);
    });
    const reset = bank => socket => bank.sockets.find(each => !each.destroyed && each.remotePort === socket.remotePort).resetAndDestroy();

    scenario('a request that is not idempotent is sent once if its connection is closed or reset', async (bank, call, openConnections) => {
      for (const request of ['POST /pay 10', 'POST /pay', 'PATCH /pay 10', 'LOCK /pay', `POST /pay ${'9'.repeat(2e6)}`]) {
        for (const fault of [socket => socket.end(), reset(bank)]) {
          await openConnections();
          bank.faults.push(fault);
          assert.match(await call(request), lost);
          assert.equal(bank.booked.length, 1);
        }
      }
    });

    scenario('a server that dies within a request is not reported as unreached', async (bank, call, openConnections) => {
      await openConnections();
      bank.faults.push(() => {
        bank.close();
        for (const socket of bank.sockets) socket.destroy();
      });
      assert.match(await call('POST /pay 10'), lost);
    });

    scenario('an idempotent request is sent again', async (bank, call, openConnections) => {
      for (const method of ['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']) {
        await openConnections();
        bank.faults.push(reset(bank));
        assert.equal(await call(`${method} /item`), '200');
        assert.equal(bank.booked.length, 2);
      }
    });

    scenario('posts share a connection', async (bank, call) => {
      for (let count = 0; count < 3; ++count) assert.equal(await call('POST /pay 10'), '200');
      assert.equal(bank.sockets.length, 1);
    });

    scenario('connections that the server has ended while idle fail no call', async (bank, call, openConnections) => {
      const timeout = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: 0\r\n\r\n';
      for (const end of [(socket, done) => socket.end(done), (socket, done) => socket.write(timeout, done)]) {
        for (const socket of await openConnections()) await new Promise(done => end(socket, done));
        assert.equal(await call('POST /pay 10'), '200');
        assert.equal(bank.booked.splice(0).length, 1);
      }
    });
  }

  test(`${kind}: a post uses HTTP/2 only if the server speaks nothing else`, async context => {
    for (const [allowHTTP1, version] of [[true, '1.1'], [false, '2.0']]) {
      const bank = await startBank(context, 'https', allowHTTP1);
      const call = startCaller(context, kind, bank.url, certificate.file);
      for (const request of ['GET /item', 'POST /pay 10', 'POST /pay']) assert.equal(await call(request), '200');
      assert.deepEqual(bank.booked.map(request => request.httpVersion), ['2.0', version, version]);
    }
  });

  test(`${kind}: a new connection reads ca_file again`, async context => {
    const { file } = newCertificate('old');
    const call = startCaller(context, kind, (await startBank(context, 'https')).url, file);
    assert.match(await call('GET /item'), /^unavailable: .*certificate/);
    fs.copyFileSync(certificate.file, file);
    assert.equal(await call('GET /item'), '200');
  });
}
