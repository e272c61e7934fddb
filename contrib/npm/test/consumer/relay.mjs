// A TCP proxy with faults, in front of a node. It has its own process, so that it runs while a test blocks its
// event loop. The argument has the options as JSON, and each event is a line of the standard error.
import { createConnection, createServer } from 'node:net';
import { setTimeout } from 'node:timers';

const options = JSON.parse(process.argv[2]);
const { nodePort, host = '127.0.0.1', port = 0, backlog, delayMs = 0, idleMs = 0, dropsRequest, acceptsOne } = options;

const server = createServer({ noDelay: true }, (caller) => {
  console.error('connection');
  if (acceptsOne) server.close();
  const node = createConnection(nodePort, '127.0.0.1');
  const close = (event) => {
    console.error(event);
    caller.destroy();
    node.destroy();
  };
  let requests = 0;
  caller.on('data', (request) => {
    requests++;
    if (requests === dropsRequest) close('dropped');
    else setTimeout(() => node.write(request), delayMs);
  });
  node.pipe(caller);
  caller.setTimeout(idleMs, () => close('idle'));
  for (const socket of [caller, node]) socket.on('error', () => close('error'));
});
server.listen({ host, port, backlog }, () => console.log(`ready ${server.address().port}`));
