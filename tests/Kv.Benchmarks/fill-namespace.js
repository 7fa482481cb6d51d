// Fills a cluster through its JSON gateway with objects of 1 KB as an API server would, and deletes the namespace
// "shop", which has a tenth of them. Every tenth object is a custom resource that owns the next nine Secrets.
//
//   node fill-namespace.js URL OBJECTS
const [url, objects] = process.argv.slice(2);
const put = (key, metadata) => ({
  requestPut: { key: btoa(`/registry/${key}`), value: btoa(JSON.stringify({ metadata, data: 'x'.repeat(1000) })) },
});
const remove = (key, end) => ({
  requestDeleteRange: { key: btoa(`/registry/${key}`), rangeEnd: end && btoa(`/registry/${end}`) },
});

async function write(success) {
  const request = { method: 'POST', body: JSON.stringify({ success }), signal: AbortSignal.timeout(60_000) };
  const response = await fetch(`${url}/v3/kv/txn`, request);
  const text = await response.text();
  if (!response.ok) throw new Error(text);
}

function objectOf(number) {
  const owner = number - (number % 10);
  const space = owner % 100 === 0 ? 'shop' : `other-${owner % 100}`;
  const ownerReferences = [{ kind: 'Till', name: `t${owner}`, uid: `${owner}` }];
  return number === owner
    ? put(`shop.example/tills/${space}/t${number}`, { uid: `${number}` })
    : put(`secrets/${space}/s${number}`, { uid: `${number}`, ownerReferences });
}

async function fill() {
  await write(['default', 'kube-system', 'shop'].map(name => put(`namespaces/${name}`, { uid: name })));
  for (let first = 0; first < objects; first += 100)
    await write(Array.from({ length: 100 }, (_, index) => objectOf(first + index)));
  await write([put('namespaces/shop', { uid: 'shop', deletionTimestamp: new Date() })]);
  await write(['secrets/shop', 'shop.example/tills/shop'].map(folder => remove(`${folder}/`, `${folder}0`)));
  await write([remove('namespaces/shop')]);
}

fill();
