// An application of npm's etcd3. See README.md.
const { Etcd3 } = require('etcd3');
const { readFileSync } = require('fs');
const { setTimeout: sleep } = require('timers/promises');
const tls = require('tls');

// gRPC sends the host as the TLS server name, and Node.js refuses an IP address there. The tests' members have no
// names, and the library's login ignores gRPC's option for another name. The address is still verified.
const connectTls = tls.connect;
tls.connect = (options, ...rest) => connectTls({ ...options, servername: undefined }, ...rest);

const [name, ...hosts] = process.argv.slice(2);
const ttl = 20;
const idle = new Int32Array(new SharedArrayBuffer(4));
const read = file => readFileSync(`${process.env.TLS_FILES}/${file}`);
const credentials = process.env.TLS_FILES &&
  { rootCertificate: read('ca.crt'), certChain: read('tls.crt'), privateKey: read('tls.key') };
const connect = () => new Etcd3({ hosts, credentials, auth: { username: 'app', password: 'secret' } });
const client = connect();

async function reply(key) {
  for (;;) {
    try {
      await client.put(`/replies/${name}`).value(key);
      return console.log(`replied ${key}`);
    } catch (error) {
      console.error(error.message);
      await sleep(200);
    }
  }
}

function watch(owner, revision) {
  const watcher = owner.watch().prefix('/events/').startRevision(revision).watcher();
  watcher.on('put', pair => {
    const key = pair.key.toString();
    console.log(key);
    if (key.endsWith('slow')) Atomics.wait(idle, 0, 0, 10);
    if (key.endsWith('mark')) reply(key);
  });
  watcher.on('error', error => {
    console.log(`reopened ${error.message}`);
    setTimeout(() => watch(connect(), watcher.lastRevision()), 200);
  });
}

async function main() {
  const lease = client.lease(ttl).on('lost', () => console.log('lost lease'));
  await lease.put(`/leases/${name}`).value('');
  const lock = await client.lock(`/locks/${name}`).ttl(ttl).acquire();
  lock.lease.on('lost', () => console.log('lost lock'));
  watch(client, 1);
}

main();
