// Real nodes, and their native API as an administrator sees it.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@playwright/test';
import { ClusterNode, freePorts } from './node';
import { FRESH_FILES, type ProxyOptions, type ReverseProxy, startProxy } from './proxy';

export const ADMINISTRATOR = { username: 'nacos', password: 'password-of-the-tests' };

export const WITH_LOGINS = ['--auth', 'on', '--admin-password', ADMINISTRATOR.password];

export interface ApiRequest {
  query?: Record<string, string | number | boolean>;
  body?: unknown;
  /** By default that of the administrator, or else the operator token of the node. */
  token?: string;
  node?: number;
  /** The risk despite which a write is made, such as `invalid-content`. */
  allow?: string;
}

export class Cluster {
  readonly nodes: ClusterNode[];
  /** Of the administrator; undefined for a cluster without one. */
  token: string | undefined;
  private readonly directory = mkdtempSync(join(tmpdir(), 'rollcall-console-'));
  private readonly proxies: ReverseProxy[] = [];
  private readonly freshUrls: string[] = [];

  private constructor(ports: number[], flags: string[]) {
    const members = ['--members', ports.map((port) => `127.0.0.1:${port}`).join(',')];
    this.nodes = ports.map((port) => new ClusterNode(port, join(this.directory, String(port)), [...members, ...flags]));
  }

  static async start(size: number, flags: string[]): Promise<Cluster> {
    const cluster = new Cluster(await freePorts(size), ['--drain-time', '200ms', ...flags]);
    try {
      await cluster.startAll();
      if (flags.includes('--admin-password')) cluster.token = await cluster.login(ADMINISTRATOR);
      return cluster;
    } catch (error) {
      await cluster.remove();
      throw error;
    }
  }

  node(index: number): ClusterNode {
    const node = this.nodes[index];
    if (!node) throw new Error(`there is no node ${index}`);
    return node;
  }

  /** Starts the nodes that do not run, and waits until each node sees all others and a leader. */
  async startAll(): Promise<void> {
    if (this.nodes.every((node) => node.isRunning)) return;
    await Promise.all(this.nodes.map((node) => node.start()));
    for (const [node, { address }] of this.nodes.entries()) {
      await expect(async () => {
        type Nodes = { items: { state: string; leader: boolean }[] };
        const { items } = await this.api<Nodes>('GET', 'nodes', { node, token: this.node(node).operatorToken() });
        expect(
          items.map((item) => item.state),
          address,
        ).toEqual(this.nodes.map(() => 'up'));
        expect(items.some((item) => item.leader)).toBe(true);
      }).toPass({ timeout: 60_000, intervals: [200] });
    }
  }

  /** The token of a user. Waits until the node knows the user. */
  async login(user: { username: string; password: string }): Promise<string> {
    let token = '';
    await expect(async () => {
      const response = await fetch(`${this.node(0).origin}/nacos/v1/auth/login`, {
        method: 'POST',
        body: new URLSearchParams(user),
      });
      token = JSON.parse(await response.text()).accessToken;
      expect(token).toBeTruthy();
    }).toPass({ timeout: 60_000, intervals: [500, 1_000, 3_000] });
    return token;
  }

  /** Calls the native API. */
  request(method: string, path: string, request: ApiRequest = {}): Promise<Response> {
    const node = this.node(request.node ?? this.nodes.findIndex((candidate) => candidate.isRunning));
    const query = new URLSearchParams(Object.entries(request.query ?? {}).map(([key, value]) => [key, String(value)]));
    const token = request.token ?? this.token ?? node.operatorToken();
    return fetch(`${node.origin}/rollcall/v1/${path}?${query}`, {
      method,
      headers: {
        ...(token && { Authorization: `Bearer ${token}` }),
        ...(request.allow && { 'Rollcall-Allow': request.allow }),
        'Content-Type': 'application/json',
      },
      body: request.body === undefined ? undefined : JSON.stringify(request.body),
    });
  }

  /** Calls the native API, and fails unless it succeeds. */
  async api<T = unknown>(method: string, path: string, request: ApiRequest = {}): Promise<T> {
    const response = await this.request(method, path, request);
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text || 'null');
  }

  /** The URL of the console at one node. */
  async consoleUrl(node = 0): Promise<string> {
    if (!FRESH_FILES) return `${this.node(node).origin}/nacos/`;
    this.freshUrls[node] ??= await this.proxyUrl({}, [node]);
    return this.freshUrls[node];
  }

  /** The URL of the console behind a new proxy, which asks the first of these nodes that runs. */
  async proxyUrl(options: ProxyOptions, nodes = [...this.nodes.keys()]): Promise<string> {
    const proxy = await startProxy(
      nodes.map((index) => this.node(index)),
      options,
    );
    this.proxies.push(proxy);
    return proxy.url;
  }

  async remove(): Promise<void> {
    for (const proxy of this.proxies) proxy.close();
    await Promise.all(this.nodes.map((node) => node.stop()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
