'use strict';
// The scenarios about configurations. ../README.md describes them.

const assert = require('node:assert/strict');
const { NacosConfigClient } = require('nacos');
const { RECONNECTED, SOON, ask, until } = require('./driver');
const { GROUP, keep, serverList } = require('./naming');

// Seconds in which a listener hears of a change. Its client asks for further configurations only with its next long poll,
// which comes after 30 s.
const HEARD = 30 + SOON;
// Number of configurations of one client in `config_many`.
const MANY = 200;

const TEXTS = [
  '名字: 服务 \u{1F980} \u00e9 e\u0301 \u202eabc',
  `it's: "so" \\"x\\" \\n %20 %25 + & = ; # <a href='b'>&amp;</a> \${a:b} {{c}}`,
  '\t a \u00a0\u1680\u2003\u2028\u2029\u202f\u205f\u3000\ufeff\v\f\u0085 b \t ',
  '\n\n\r\na: 1\r\n\r\n\n\rb: 2\n   \n',
  'key: größe \u{1F980}\n'.repeat(10000),
];

// All clients of a process with the same name are one client, with the servers and the namespace of the first.
// Processes with the same port share their clients too.
let clients = 0;
class Client extends NacosConfigClient {
  get clusterOptions() {
    clients += 1;
    return { name: `client ${clients}`, port: 0 };
  }
}

// A client that begins with this node and uses the next one after a failure.
function client(first = 0, namespace = 'public', more = {}) {
  const all = serverList();
  const serverAddr = [...all.slice(first), ...all.slice(0, first)];
  const one = keep(new Client({ serverAddr, namespace, ...more }));
  // It reports each request that fails while a node is down. The scenario notices what matters.
  one.on('error', () => {});
  return one;
}

function oneForEachNode(namespace) {
  return serverList().map((_, node) => client(node, namespace));
}

async function publish(publisher, id, text) {
  assert.equal(await publisher.publishSingle(id, GROUP, text), true, 'publishing');
}

async function remove(publisher, id) {
  assert.equal(await publisher.remove(id, GROUP), true, 'removing');
}

// Waits until these clients get this text, or null for a missing configuration.
async function everywhere(clients, id, wanted) {
  for (const one of clients) {
    await until(`${id} has its text`, SOON, async () => {
      const found = await one.getConfig(id, GROUP);
      assert(found === wanted, `it is ${JSON.stringify(found)?.slice(0, 200)}`);
    });
  }
}

// The texts that a listener heard of.
class Heard {
  constructor(listening, id) {
    this.id = id;
    this.texts = [];
    this.listener = text => this.texts.push(text);
    listening.subscribe({ dataId: id, group: GROUP }, this.listener);
  }

  until(text, within = HEARD) {
    return until(`the listener of ${this.id} hears of ${text}`, within, async () => {
      assert(this.texts.length > 0 && this.texts.at(-1) === text, `it heard of ${JSON.stringify(this.texts)}`);
    });
  }
}

async function publishing() {
  const [id, all] = ['node-publish', oneForEachNode()];
  await everywhere(all, id, null);
  for (const [number, text] of TEXTS.entries()) {
    await publish(all[number % all.length], id, text);
    await everywhere(all, id, text);
  }
  await remove(all[1], id);
  await everywhere(all, id, null);
}

async function listening() {
  const [id, publishers] = ['node-listen', oneForEachNode()];
  // No name and `public` are the same namespace.
  const consumer = client(1, '');
  const [heard, told] = [new Heard(consumer, id), new Heard(client(1), id)];
  const hear = text => Promise.all([heard.until(text), told.until(text)]);
  await hear(null);
  for (const [number, publisher] of publishers.entries()) {
    await publish(publisher, id, `text ${number}`);
    await hear(`text ${number}`);
  }
  await remove(publishers[0], id);
  await hear(null);
  await publish(publishers[2], id, 'it is back');
  await hear('it is back');
  consumer.unSubscribe({ dataId: id, group: GROUP }, heard.listener);
  const calls = heard.texts.length;
  // Another listener at the same node hears of two changes. The first would have reached the removed one by then.
  for (const text of ['one', 'two']) {
    await publish(publishers[0], id, text);
    await told.until(text);
  }
  assert.equal(heard.texts.length, calls, 'calls after the removal of a listener');
}

async function many() {
  const [publishers, consumer] = [oneForEachNode(), client(1)];
  const ids = Array.from({ length: MANY }, (_, number) => `node-many-${number}`);
  const publishAll = text => Promise.all(ids.map((id, number) => publish(publishers[number % 3], id, `${text} ${id}`)));
  await publishAll('old');
  const heard = ids.map(id => new Heard(consumer, id));
  await Promise.all(heard.map(one => one.until(`old ${one.id}`)));
  await publishAll('new');
  await Promise.all(heard.map(one => one.until(`new ${one.id}`)));
}

async function namespace() {
  const [id, space] = ['node-namespace', 'node-space'];
  const [publisher, other] = [client(0), client(0, space)];
  const [heard, otherHeard] = [new Heard(client(1), id), new Heard(client(1, space), id)];
  await Promise.all([heard.until(null), otherHeard.until(null)]);
  for (const number of [0, 1]) {
    await publish(publisher, id, `public ${number}`);
    await heard.until(`public ${number}`);
    await publish(other, id, `other ${number}`);
    await otherHeard.until(`other ${number}`);
  }
  await everywhere(oneForEachNode(), id, 'public 1');
  await everywhere(oneForEachNode(space), id, 'other 1');
  await remove(other, id);
  await otherHeard.until(null);
  await everywhere(oneForEachNode(), id, 'public 1');
  assert.deepEqual(heard.texts, [null, 'public 0', 'public 1']);
}

async function restart() {
  const [id, publisher] = ['node-restart', client(0)];
  const heard = new Heard(client(1), id);
  await publish(publisher, id, 'before');
  await heard.until('before');
  await ask('kill node 1');
  await publish(publisher, id, 'meanwhile');
  await heard.until('meanwhile', RECONNECTED);
  await ask('start it again');
  await publish(client(1), id, 'after');
  await heard.until('after');
}

const scenarios = {
  config_publish: publishing,
  config_listen: listening,
  config_many: many,
  config_compare_and_swap: 'it has no call for it',
  config_namespace: namespace,
  config_restart: restart,
};

module.exports = { Heard, client, publish, scenarios };
