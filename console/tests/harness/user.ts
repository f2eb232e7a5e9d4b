// A person at the console. Counts the clicks of a task, and collects all that must not happen in a browser.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, type Locator, type Page } from '@playwright/test';
import type axe from 'axe-core';
import type { Cluster } from './cluster';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

export interface Visit {
  /** The page, with its parameters. By default the overview. */
  path?: string;
  node?: number;
  /** Of the console, in place of that at `node`. */
  url?: string;
  /** By default that of the administrator. With `null` nobody is signed in. */
  token?: string | null;
}

export class User {
  readonly page: Page;
  clicks = 0;
  private readonly cluster: Cluster;
  private readonly namespace: string;
  private readonly origins = new Set<string>();
  private readonly expected: RegExp[] = [];
  private readonly faults: string[] = [];

  constructor(page: Page, cluster: Cluster, namespace: string) {
    this.page = page;
    this.cluster = cluster;
    this.namespace = namespace;
    // Chromium reports violations of the CSP and of Trusted Types as errors in its console.
    page.on('console', (message) => {
      if (message.type() === 'error') this.faults.push(`${message.text()} at ${message.location().url}`);
    });
    page.on('pageerror', (error) => this.faults.push(`uncaught: ${error.stack ?? error.message}`));
    page.context().on('request', (request) => {
      const { origin, protocol } = new URL(request.url());
      if (protocol !== 'data:' && !this.origins.has(origin)) this.faults.push(`request to ${request.url()}`);
    });
  }

  /** Loads the console in the namespace of the test, and counts clicks from 0. */
  async open({ path = '/', node = 0, url, token = this.cluster.token }: Visit = {}): Promise<void> {
    const base = url ?? (await this.cluster.consoleUrl(node));
    const { origin, hostname } = new URL(base);
    this.origins.add(origin);
    if (token) await this.takeSession(hostname, token);
    await this.page.goto(this.urlOf(base, path));
    await expect(this.page.locator('h1').first()).toBeVisible();
    this.clicks = 0;
  }

  /** Of a page of the console at `base`, by default in the namespace of the test. */
  urlOf(base: string, path: string): string {
    const [route, query] = path.split('?');
    const search = new URLSearchParams(query);
    if (!search.has('namespace')) search.set('namespace', this.namespace);
    return `${base}#${route}?${search}`;
  }

  async click(target: Locator): Promise<void> {
    this.clicks += 1;
    await target.click();
  }

  /** A shortcut or Enter counts as a click. */
  async press(key: string): Promise<void> {
    this.clicks += 1;
    await this.page.keyboard.press(key);
  }

  /** Typing is free. It goes where the focus is, or replaces the content of a field. */
  async type(text: string, field?: Locator): Promise<void> {
    await (field ? field.fill(text) : this.page.keyboard.insertText(text));
  }

  /** In a `select`: one click opens it, and one chooses. */
  async choose(select: Locator, label: string): Promise<void> {
    this.clicks += 2;
    await select.selectOption({ label });
  }

  /** Checks the clicks since `open` or the last such check. */
  expectClicks(most: number): void {
    expect(this.clicks, 'clicks').toBeLessThanOrEqual(most);
    this.clicks = 0;
  }

  /** The browser logs each response that is no success. This test provokes those with these statuses. */
  expectStatus(...statuses: number[]): void {
    this.expected.push(new RegExp(`^Failed to load resource: .* status of (${statuses.join('|')}) `));
  }

  /** This test sends the browser to another server of its own. */
  expectOrigin(url: string): void {
    this.origins.add(new URL(url).origin);
  }

  /** This test stops a node that the page talks to. */
  expectLostConnections(): void {
    this.expected.push(/^Failed to load resource: net::ERR_(CONNECTION_|INCOMPLETE_CHUNKED|EMPTY_RESPONSE)/);
    this.expectStatus(502, 503);
  }

  /** Fails on a serious finding of axe in what the page shows now. It also runs at the end of each test. */
  async checkAccessibility(): Promise<void> {
    if (!(await this.page.evaluate(() => 'axe' in window))) await this.page.evaluate(AXE);
    const findings = await this.page.evaluate(async () => {
      const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({
        runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'],
        resultTypes: ['violations'],
        preload: false,
      });
      return violations
        .filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .flatMap(({ id, nodes }) => nodes.slice(0, 3).map((node) => `${id}: ${node.html} ${node.failureSummary}`));
    });
    expect(findings, 'findings of axe').toEqual([]);
  }

  /** What has happened and must not. Each is returned once. */
  takeFaults(): string[] {
    return this.faults.splice(0).filter((fault) => !this.expected.some((pattern) => pattern.test(fault)));
  }

  private async takeSession(domain: string, token: string): Promise<void> {
    const node = this.cluster.nodes.find((candidate) => candidate.isRunning);
    const response = await fetch(`${node?.origin}/rollcall/v1/session`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', 'X-Rollcall-Request': '1' },
      body: JSON.stringify({ token }),
    });
    const [, name, value] = /^([^=]+)=([^;]*)/.exec(response.headers.get('Set-Cookie') ?? '') ?? [];
    const text = await response.text();
    if (!name || !value) throw new Error(`no session: ${response.status} ${text}`);
    await this.page.context().addCookies([{ name, value, domain, path: '/', httpOnly: true, sameSite: 'Strict' }]);
  }
}
