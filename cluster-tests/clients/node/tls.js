'use strict';
// Scenarios over TLS: tls.js SERVERS SCRATCH. The client cannot show a certificate.

const assert = require('node:assert/strict');
const { Console } = require('node:console');
const fs = require('node:fs');
const path = require('node:path');
const { NacosConfigClient, NacosNamingClient } = require('nacos');
const { runAll } = require('./driver');

const NAME = 'node-tls';
const GROUP = 'DEFAULT_GROUP';
const servers = process.argv[2].split(',');
const secure = { ssl: true, username: 'nacos', password: process.env.ADMIN_PASSWORD };
const logger = new Console(fs.createWriteStream(path.join(process.argv[3], 'node.log')));

async function naming() {
  const [provider, consumer] = servers.map((serverList) => new NacosNamingClient({ logger, serverList, ...secure }));
  await Promise.all([provider.ready(), consumer.ready()]);
  await provider.registerInstance(NAME, { ip: '10.9.0.1', port: 8080 });
  await new Promise((listed) => consumer.subscribe(NAME, (hosts) => hosts.length === 1 && listed()));
}

async function config() {
  const client = new NacosConfigClient({ serverAddr: servers[0], ...secure });
  assert.ok(await client.publishSingle(NAME, GROUP, 'text'));
  assert.equal(await client.getConfig(NAME, GROUP), 'text');
}

runAll({ tls_naming: naming, tls_config: config }, () => {}).then(process.exit);
