// One real `rollcall` process on loopback.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect } from '@playwright/test';

export function program(): string {
  const path = process.env.ROLLCALL_BIN;
  if (!path) throw new Error('ROLLCALL_BIN must name the program under test');
  return path;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Main ports, 10 apart, whose gRPC and peer ports are free too. They lie below those of outgoing connections. */
export async function freePorts(count: number): Promise<number[]> {
  for (let attempt = 0; attempt < 100; attempt++) {
    // The ports of a stopped node look free, so each of the two workers has a range of its own.
    const first = 23_000 + 500 * Number(process.env.TEST_PARALLEL_INDEX ?? 0) + Math.floor(Math.random() * 450);
    const ports = Array.from({ length: count }, (_, index) => first + 10 * index);
    const free = await Promise.all(ports.flatMap((port) => [port, port + 1000, port + 1001]).map(isFree));
    if (!free.includes(false)) return ports;
  }
  throw new Error('no free ports');
}

export class ClusterNode {
  readonly port: number;
  readonly address: string;
  /** Without the context path. */
  readonly origin: string;
  private readonly directory: string;
  private readonly flags: string[];
  private child: ChildProcess | undefined;

  constructor(port: number, directory: string, flags: string[]) {
    this.port = port;
    this.address = `127.0.0.1:${port}`;
    this.origin = `http://${this.address}`;
    this.directory = directory;
    this.flags = flags;
    mkdirSync(directory, { recursive: true });
  }

  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  /** User and system time so far. Linux counts it in ticks of 10 ms. */
  cpuMs(): number {
    const fields = readFileSync(`/proc/${this.child?.pid}/stat`, 'utf8')
      .replace(/^.*\) /, '')
      .split(' ');
    return (Number(fields[11]) + Number(fields[12])) * 10;
  }

  log(): string {
    return readFileSync(join(this.directory, 'log'), 'utf8');
  }

  /** A node on loopback without logins has none, and needs none. */
  operatorToken(): string | undefined {
    const file = join(this.directory, 'data', 'operator.token');
    return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
  }

  /** Starts it unless it runs, and waits until it serves. */
  async start(): Promise<void> {
    if (this.isRunning) return;
    const log = openSync(join(this.directory, 'log'), 'a');
    const child = spawn(program(), ['--port', String(this.port), '--data-dir', 'data', ...this.flags], {
      cwd: this.directory,
      // Tests invent the addresses of instances. Health checks must not reach the machines that really have them.
      env: { ROLLCALL_HEALTH_CHECK_NETWORKS: '127.0.0.0/8', ROLLCALL_WEBHOOK_NETWORKS: '127.0.0.0/8' },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.child = child;
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    const isSettled = async () => {
      const response = await fetch(`${this.origin}/nacos/v1/console/health/readiness`).catch(() => undefined);
      await response?.arrayBuffer();
      return response?.ok || !this.isRunning;
    };
    await expect.poll(isSettled, { timeout: 90_000, intervals: [100], message: `${this.address} serves` }).toBe(true);
    if (!this.isRunning) throw new Error(`${this.address} has ended:\n${this.log()}`);
  }

  /** `SIGSTOP` freezes it, with its connections open, and `SIGCONT` lets it go on. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.child?.kill(signal);
  }

  /** `SIGTERM` is a graceful shutdown. */
  async stop(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    if (!this.child || !this.isRunning) return;
    const ended = once(this.child, 'exit');
    this.child.kill(signal);
    await ended;
  }
}
