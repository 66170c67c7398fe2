import { once } from 'node:events';
import net from 'node:net';

/**
 * Reserves a TCP port of 127.0.0.1 until this process ends, so that Linux gives it to no other test.
 * A server that sets SO_REUSEADDR can listen there. Without one, connections are refused.
 */
export async function freePort() {
  const server = net.createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  // Node.js cannot only bind a socket, so an idle connection holds the port.
  net.connect(port, '127.0.0.1').unref();
  const [accepted] = await once(server, 'connection');
  accepted.unref();
  server.close();
  return port;
}
