// Runs `nacos-cli`. Without `--host` it calls a public server, and it writes into the folders of agents below HOME. So each
// process gets the address of a node, a home of its own, and no other variable but PATH.

const { execFile, spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

// The launcher of the npm package passes no signals on, so this is the program that it would start.
const manifest = require.resolve('@nacos-group/cli/package.json');
const platform = `${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`;
const PROGRAM = path.join(path.dirname(manifest), 'build', `nacos-cli-${require(manifest).version}-${platform}`);

const USER = 'robot';
const PASSWORD = 'password-of-robot';

class NacosCli {
  constructor(server, home) {
    fs.mkdirSync(home, { recursive: true });
    this.home = home;
    [this.host, this.port] = server.split(':');
    this.flags = ['--host', this.host, '--port', this.port, '--username', USER, '--password', PASSWORD];
    this.options = { cwd: home, env: { HOME: home, PATH: process.env.PATH } };
  }

  // Returns the standard output. After a failure, the error has all output.
  run(...words) {
    return new Promise((resolve, reject) => {
      const child = execFile(PROGRAM, [...words, ...this.flags], this.options, (error, output, errors) =>
        error ? reject(new Error(`${words[0]} failed: ${output} ${errors}`)) : resolve(output),
      );
      child.stdin.end();
    });
  }

  // `skill-sync` follows a server only with a profile.
  saveProfile() {
    const values = { host: this.host, port: this.port, 'auth-type': 'nacos', username: USER, password: PASSWORD };
    return this.run('profile', 'set', 'default', ...Object.entries(values).map((pair) => pair.join('=')));
  }

  // Starts `skill-sync` with the shortest interval that it accepts. `output` of the result grows with what it prints.
  startDaemon() {
    const words = ['skill-sync', 'start', '--profile', 'default', '--foreground', '--interval', '5s', '--verbose'];
    // The daemon ends with the standard input of the shell, so also when this process is killed.
    const script = '"$@" 2>&1 & read -r _; kill $!';
    const child = spawn('sh', ['-c', script, 'sh', PROGRAM, ...words, ...this.flags], this.options);
    const daemon = { output: '' };
    child.stdout.setEncoding('utf8').on('data', (text) => {
      daemon.output += text;
    });
    return daemon;
  }
}

module.exports = { NacosCli };
