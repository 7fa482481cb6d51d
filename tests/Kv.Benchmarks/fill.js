// Fills a member through its JSON gateway with values of 1.8 KB, until its database has the given size. A third of each
// value is random, and the rest repeats, so that it compresses about as well as Kubernetes' objects.
//
//   node fill.js ADDRESS MEBIBYTES
const { randomBytes } = require('crypto');
const [address, mebibytes] = process.argv.slice(2);
const text = Buffer.from('"apiVersion":"v1","labels":{"app":"demo"},'.repeat(29)).toString('base64');
const deadline = Date.now() + 30 * 60 * 1000;
let next = 0;

async function call(path, body) {
  const response = await fetch(`http://${address}:2379/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok || Date.now() > deadline) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}

async function fill() {
  while (Number((await call('maintenance/status', {})).dbSize) < mebibytes * 2 ** 20) {
    for (let round = 0; round < 20; round++) {
      const random = randomBytes(128 * 600).toString('base64');
      const success = Array.from({ length: 128 }, (_, index) => ({
        requestPut: { key: btoa(`/registry/pods/${next++}`), value: random.substr(index * 800, 800) + text },
      }));
      await call('kv/txn', { success });
    }
  }
}

Promise.all([fill(), fill(), fill()]).then(() => console.log(`${next} keys`));
