// What 20 open consoles cost the node that serves them all, while instances change.
//
// Twenty browsers would take the cores from the nodes. So the requests of real pages are recorded once, and sent again.
import { execFile } from 'node:child_process';
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, type Request } from '@playwright/test';
import type { NacosClient } from '../harness/nacos-client';
import type { ClusterNode } from '../harness/node';
import type { User } from '../harness/user';
import { ipOf, LARGE, nameOf } from './fill';
import { median, report } from './measure';

const PAGES = ['/', '/services', `/service?name=${LARGE}`, '/timeline'];
const CONSOLES_OF_A_PAGE = 5;
const ROUND_MS = 10_000;
const ROUNDS = 5;
/** Below the rate at which a console gives up its stream. */
const CHANGES_A_SECOND = 50;
const CORES = 2;
/** So many that none is busy: the node would merge its pushes. */
const CHANGING_SERVICES = 250;

interface Recorded {
  atMs: number;
  path: string;
}

let changes = 0;

/** Replaces instances for one round, and returns the median time from a change to its push. */
async function change(provider: NacosClient, subscriber: NacosClient): Promise<number> {
  const delays = [];
  const start = performance.now();
  for (let count = 1; performance.now() - start < ROUND_MS; count++) {
    // A new address each time, because the journal merges the events of one instance.
    const instance = { ip: ipOf(2_000_000 + changes++), port: 80 };
    const pushed = new Promise((resolve) => (subscriber.onList = resolve));
    const began = performance.now();
    await Promise.all([provider.register(nameOf(changes % CHANGING_SERVICES), instance), pushed]);
    delays.push(performance.now() - began);
    if (count % CHANGES_A_SECOND === 0) await provider.register(LARGE, instance);
    await sleep(Math.max(0, start + (count * 1_000) / CHANGES_A_SECOND - performance.now()));
  }
  return median(delays);
}

/** The requests of a page that is already open, during `load`. */
async function record(user: User, url: string, path: string, load: () => Promise<unknown>): Promise<Recorded[]> {
  await user.open({ url, path });
  await load();
  const requests: Recorded[] = [];
  const began = performance.now();
  const keep = (request: Request) =>
    requests.push({ atMs: performance.now() - began, path: request.url().replace(/^.*?\/rollcall\//, '/rollcall/') });
  user.page.on('request', keep);
  await load();
  user.page.off('request', keep);
  await user.page.goto('about:blank');
  process.stdout.write(`requests of ${path} in ${ROUND_MS / 1_000} s: ${requests.length}\n`);
  return requests;
}

/** Rejects unless the node responds with success. */
function read(node: ClusterNode, path: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    get(node.origin + path, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${path}: ${response.statusCode}`));
      response.resume().on('close', resolve);
    }).on('error', reject);
  });
}

/** Holds streams for one round. Another process reads them, because this one takes the time of pushes. */
async function stream(node: ClusterNode, count: number): Promise<void> {
  const options = `--silent --noproxy * --parallel --parallel-immediate --max-time ${ROUND_MS / 1_000} -w %{http_code},`;
  const targets = Array(count).fill(['--output', '/dev/null', `${node.origin}/rollcall/v1/stream`]);
  // The end of the time is a failure for curl.
  const statuses = await new Promise((resolve) =>
    execFile('curl', [...options.split(' '), ...targets.flat()], (_, output) => resolve(output)),
  );
  expect(statuses).toBe('200,'.repeat(count));
}

/** One round of all consoles: each has a stream, and is at another point of its recording. */
function replay(node: ClusterNode, recordings: Recorded[][]): Promise<unknown> {
  const consoles = recordings.flatMap((requests) => Array<Recorded[]>(CONSOLES_OF_A_PAGE).fill(requests));
  const reads = consoles.flatMap((requests) => {
    const shiftMs = Math.random() * ROUND_MS;
    return requests.map(({ atMs, path }) => sleep((atMs + shiftMs) % ROUND_MS).then(() => read(node, path)));
  });
  return Promise.all([stream(node, consoles.length), ...reads]);
}

/** The user and both clients are at `node`. */
export async function measureOpenConsoles(
  user: User,
  url: string,
  node: ClusterNode,
  [provider, subscriber]: [NacosClient, NacosClient],
): Promise<void> {
  for (let index = 0; index < CHANGING_SERVICES; index++) await subscriber.subscribe(nameOf(index));
  const load = () => change(provider, subscriber);
  const recordings = [];
  for (const path of PAGES) recordings.push(await record(user, url, path, load));
  const round = async (open?: Recorded[][]) => {
    const before = node.cpuMs();
    const [delayMs] = await Promise.all([load(), open && replay(node, open)]);
    return { delayMs, cpuMs: node.cpuMs() - before };
  };
  const [shares, ratios] = [[], []] as [number[], number[]];
  for (let count = 0; count < ROUNDS; count++) {
    const [closed, open] = [await round(), await round(recordings)];
    process.stdout.write(`${JSON.stringify({ closed, open })}\n`);
    shares.push((100 * (open.cpuMs - closed.cpuMs)) / (CORES * ROUND_MS));
    ratios.push(open.delayMs / closed.delayMs);
  }
  // A node that is busy with writes loses this share of its throughput.
  report('CPU time for 20 consoles', median(shares), 5, `% of ${CORES} cores`);
  // Not judged, because single rounds differ by up to a quarter.
  process.stdout.write(`push delay with 20 consoles: ${median(ratios).toFixed(2)} times that without\n`);
}
