// Plays the clients of a Kubernetes API server, and prints their latencies and what the store's processes need.
// Requests arrive at fixed rates, so a slow answer delays no other request. A failed request or a missed event ends the
// run with an error.
//
//   [PERCENT=100] node api-server-load.js URL SECONDS PID...
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const { connect } = require('node:http2');
const { randomBytes } = require('node:crypto');
const { createInterface } = require('node:readline');
const { text } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');

const [url, seconds, ...pids] = process.argv.slice(2);
const [objectCount, spaceCount, watchersEach, warmupSeconds] = [1000, 20, 3, 10];
const session = connect(url);
const leases = '/apis/coordination.k8s.io/v1';
const core = '/api/v1';
const payload = randomBytes(7500).toString('base64');
let times = {};
let owedEvents = 0;

function open(method, path, headers) {
  return session.request({
    ':method': method, ':path': path, authorization: 'Bearer admin', 'content-type': 'application/json', ...headers,
  });
}

async function call(method, path, body) {
  const stream = open(method, path, method === 'GET' ? { accept: 'application/vnd.kubernetes.protobuf' } : {});
  stream.end(body && JSON.stringify(body));
  const [headers] = await once(stream, 'response');
  if (headers[':status'] >= 300) throw new Error(`${method} ${path}: ${await text(stream)}`);
  await once(stream.resume(), 'end');
}

const spaceOf = number => `namespaces/n${number % spaceCount}`;
const metadataOf = number => ({ name: `o${number % objectCount}`, annotations: { at: `${performance.now()}` } });
const mapPath = number => `${core}/${spaceOf(number)}/configmaps/o${number % objectCount}`;

function writeLease(number) {
  owedEvents += watchersEach;
  const path = `${leases}/${spaceOf(number)}/leases/o${number % objectCount}`;
  return call('PUT', path, { metadata: { ...metadataOf(number), resourceVersion: versions[number % objectCount] } });
}

function writeMap(number) {
  owedEvents += watchersEach;
  return call('PUT', mapPath(number), { metadata: metadataOf(number), data: { payload } });
}

function writeEvent(number) {
  const involvedObject = { kind: 'ConfigMap', namespace: `n${number % spaceCount}`, name: 'o0' };
  const event = { metadata: { generateName: 'e' }, involvedObject, message: payload.slice(0, 300) };
  return call('POST', `${core}/${spaceOf(number)}/events`, event);
}

// A Lease is renewed only with the version that its holder has last seen.
const versions = [];

// The name of the latency, the requests a second, and the request. The API server has no cache of events.
const loads = [
  ['write', 100, writeLease],
  ['write', 30, writeMap],
  ['write', 25, writeEvent],
  ['get', 40, number => call('GET', mapPath(number * 7))],
  ['list', 2, number => call('GET', `${core}/${spaceOf(number)}/configmaps`)],
  ['list', 2, number => call('GET', `${core}/${spaceOf(number)}/events?limit=500`)],
];

function record(name, since) {
  (times[name] ??= []).push(performance.now() - since);
}

const acceptAs = kind => ({ accept: `application/json;as=${kind};g=meta.k8s.io;v=v1` });

function remember(path, metadata) {
  if (path.endsWith('leases')) versions[metadata.name.slice(1)] = metadata.resourceVersion;
}

// The API server may end a watch at any time. Like Kubernetes' own clients, this then goes on from the last version.
async function watch(path, version) {
  for (;;) {
    const stream = open('GET', `${path}?watch=true&resourceVersion=${version}`, acceptAs('PartialObjectMetadata'));
    for await (const line of createInterface(stream)) {
      const { kind, metadata } = JSON.parse(line).object;
      if (kind === 'Status') throw new Error(line);
      version = metadata.resourceVersion;
      if (!metadata.annotations?.at) continue;
      remember(path, metadata);
      record('event', Number(metadata.annotations.at));
      owedEvents--;
    }
  }
}

async function listAndWatch(path) {
  const list = JSON.parse(await text(open('GET', path, acceptAs('PartialObjectMetadataList'))));
  for (const { metadata } of list.items.filter(each => each.metadata.annotations?.at)) remember(path, metadata);
  for (let count = 0; count < watchersEach; count++) watch(path, list.metadata.resourceVersion);
}

async function untilWatched() {
  const signal = AbortSignal.timeout(60_000);
  while (owedEvents > 0) await sleep(50, undefined, { signal });
}

async function fill() {
  for (let number = 0; number < spaceCount; number++)
    await call('POST', `${core}/namespaces`, { metadata: { name: `n${number}` } });
  for (let first = 0; first < objectCount; first += spaceCount) {
    await Promise.all(Array.from({ length: spaceCount }, async (_, offset) => {
      const metadata = metadataOf(first + offset);
      await call('POST', `${leases}/${spaceOf(offset)}/leases`, { metadata });
      await call('POST', `${core}/${spaceOf(offset)}/configmaps`, { metadata, data: { payload } });
      await writeEvent(offset);
    }));
  }
  await listAndWatch(`${leases}/leases`);
  await listAndWatch(`${core}/configmaps`);
}

async function run([name, fullRate, request]) {
  const rate = fullRate * (process.env.PERCENT ?? 100) / 100;
  const [start, running] = [performance.now(), []];
  for (let number = 0; number < rate * (warmupSeconds + Number(seconds)); number++) {
    await sleep(Math.max(0, start + (number + Math.random()) * 1000 / rate - performance.now()));
    const sent = performance.now();
    running.push(request(number).then(() => record(name, sent)));
  }
  await Promise.all(running);
}

function cpuSeconds() {
  const ticks = pid => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13);
  return pids.flatMap(ticks).reduce((sum, each) => sum + each / 100, 0);
}

function mebibytes(field) {
  const kibibytes = pid => readFileSync(`/proc/${pid}/status`, 'utf8').match(`${field}:\\s*(\\d+)`)[1];
  return Math.max(...pids.map(kibibytes)) / 1024;
}

async function measure() {
  await fill();
  const running = Promise.all(loads.map(run));
  await sleep(warmupSeconds * 1000);
  times = {};
  let [cpu, heap] = [cpuSeconds(), 0];
  const sampler = setInterval(() => heap = Math.max(heap, mebibytes('RssAnon')), 1000);
  await running;
  console.log('members_millicores', (cpuSeconds() - cpu) * 1000 / seconds);
  clearInterval(sampler);
  console.log('heap_mib', heap);
  console.log('resident_mib', mebibytes('VmRSS'));
  await untilWatched();
  for (const [name, values] of Object.entries(times)) {
    values.sort((one, other) => one - other);
    for (const share of [50, 99]) console.log(`${name}_p${share}_ms`, values[Math.floor(values.length * share / 100)]);
  }
  process.exit();
}

measure();
