'use strict';
// Runs the commands of the tests of logins: login.js SERVERS SCRATCH. ../README.md lists them.

const { Heard, client, publish } = require('./configurations');
const { answers, say } = require('./driver');
const { GROUP, Seen, addresses, anywhere, at, begin, named, register } = require('./naming');

class Session {
  constructor(name) {
    this.name = name;
  }

  async connect(namespace, username, password) {
    this.naming = await at(0, namespace, { username, password });
    this.configurations = client(0, namespace, { username, password });
  }

  async start(namespace, username, password) {
    const settings = { username, password, ssl: 'TLS_AUTHORITY' in process.env };
    this.naming = await anywhere(namespace, settings);
    this.configurations = client(0, namespace, settings);
  }

  async follow(namespace) {
    this.naming = await anywhere(namespace);
    this.subscribe();
  }

  emptied() {
    return this.subscriber.lists.some(list => list.length === 0);
  }

  register(service) {
    return register(this.naming, named(service), '10.9.0.1');
  }

  subscribe() {
    this.subscriber = new Seen(this.naming, named(this.name));
  }

  seen() {
    return addresses(this.subscriber.last);
  }

  publish(id, text) {
    return publish(this.configurations, id, text);
  }

  read() {
    return this.configurations.getConfig(this.name, GROUP);
  }

  listen() {
    this.listener = new Heard(this.configurations, this.name);
  }

  heard() {
    return this.listener.texts;
  }
}

async function obey() {
  const sessions = {};
  for await (const line of answers) {
    const [verb, name, ...rest] = line.split(' ');
    sessions[name] ??= new Session(name);
    try {
      say(`done ${await sessions[name][verb](...rest)}`);
    } catch (error) {
      say(`error ${error.message}`);
    }
  }
}

begin(process.argv[2], process.argv[3]);
obey().then(process.exit);
