// Tests with a node of their own, which has logins and an encryption key.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { Cluster, WITH_LOGINS } from './cluster';
import { test as base } from './fixtures';

export const writeNewKey = (file: string) => writeFileSync(file, randomBytes(32).toString('base64'));

export const test = base.extend<{ keyFile: string }>({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the needed fixtures from this pattern
  keyFile: ({}, use, info) => use(info.outputPath('keys')),
  cluster: async ({ keyFile }, use) => {
    writeNewKey(keyFile);
    const cluster = await Cluster.start(1, [...WITH_LOGINS, '--encryption-keys-file', keyFile]);
    await use(cluster);
    await cluster.remove();
  },
});
