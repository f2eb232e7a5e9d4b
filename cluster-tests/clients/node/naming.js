'use strict';
// The calls of the client in the form for the scenarios.

const assert = require('node:assert/strict');
const { Console } = require('node:console');
const fs = require('node:fs');
const path = require('node:path');
const { NacosNamingClient } = require('nacos');
const { SOON, until } = require('./driver');

const GROUP = 'DEFAULT_GROUP';

let servers = [];
let logger = null;
const opened = [];

// Main addresses separated by commas, and a folder for the log.
function begin(addresses, scratch) {
  servers = addresses.split(',');
  const log = fs.createWriteStream(path.join(scratch, `node-${process.pid}.log`));
  logger = new Console(log);
}

function nodes() {
  return servers.map((_, node) => node);
}

function serverList() {
  return [...servers];
}

// Lets `closeAll` close this client.
function keep(client) {
  opened.push(client);
  return client;
}

async function connect(serverList, namespace = 'public', more = {}) {
  const client = keep(new NacosNamingClient({ logger, serverList, namespace, ...more }));
  await client.ready();
  return client;
}

// Closes every client. A remaining client would send queries and beats, and report each time that its node does not
// answer.
async function closeAll() {
  await Promise.all(opened.splice(0).map(client => client.close()));
}

// A client for one node.
function at(node, namespace, more) {
  return connect([servers[node]], namespace, more);
}

// A client that uses a random node for each request, and another when this fails.
function anywhere(namespace, more) {
  return connect([...servers], namespace, more);
}

// A service, with its group, namespace and clusters if given.
function named(name, more = {}) {
  return { name, group: GROUP, namespace: 'public', clusters: '', ...more };
}

async function register(client, service, ip, more = {}) {
  await client.registerInstance(service.name, { ip, port: 8080, ...more }, service.group);
}

async function deregister(client, service, ip, more = {}) {
  await client.deregisterInstance(service.name, { ip, port: 8080, ...more }, service.group);
}

function addresses(list) {
  return list.map(one => `${one.ip}:${one.port}`).sort();
}

// Fails unless the list has exactly these addresses.
function are(...wanted) {
  return list => assert.deepEqual(addresses(list), wanted.sort());
}

// The current list of a node. Uses a new client, because a client that knows a service ignores an empty answer.
async function list(node, { name, group, namespace, clusters }) {
  const client = await at(node, namespace);
  try {
    return await client.getAllInstances(name, group, clusters, false);
  } finally {
    opened.splice(opened.indexOf(client), 1);
    await client.close();
  }
}

// Waits until the list of every node passes the check `wanted`.
async function everywhere(service, what, wanted, within = SOON) {
  for (const node of nodes()) {
    await until(`${service.name} ${what} at node ${node}`, within, async () => wanted(await list(node, service)));
  }
}

// Waits until every node lists exactly these addresses.
function listed(service, ...wanted) {
  return everywhere(service, `is [${wanted}]`, are(...wanted));
}

// The lists that the callback of a subscriber got.
class Seen {
  constructor(client, { name, group, clusters }) {
    this.client = client;
    this.info = { serviceName: name, groupName: group, clusters };
    this.lists = [];
    this.listener = list => this.lists.push(list);
    client.subscribe(this.info, this.listener);
  }

  get last() {
    return this.lists.at(-1) ?? [];
  }

  // Waits until the newest list passes the check `wanted`.
  until(what, wanted, within = SOON) {
    return until(`${what} is notified`, within, async () => wanted(this.last));
  }

  unsubscribe() {
    this.client.unSubscribe(this.info, this.listener);
  }
}

module.exports = {
  GROUP, Seen, addresses, anywhere, are, at, begin, closeAll, deregister, everywhere, keep, list, listed, named, nodes,
  register, serverList,
};
