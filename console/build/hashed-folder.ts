// Moves all assets into one folder that is named by their hash. Files keep their names and can be cached for ever.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'vite';

export const UNHASHED_FOLDER = 'assets/unhashed';

export function hashedFolder(): Plugin {
  return {
    name: 'hashed-folder',
    apply: 'build',
    writeBundle({ dir = 'dist' }) {
      const assets = join(dir, UNHASHED_FOLDER);
      const hash = createHash('sha256');
      for (const name of readdirSync(assets).sort()) {
        hash.update(`${name}\0`).update(readFileSync(join(assets, name)));
      }
      const folder = `assets/${hash.digest('hex').slice(0, 12)}`;
      renameSync(assets, join(dir, folder));
      const page = join(dir, 'index.html');
      writeFileSync(page, readFileSync(page, 'utf8').replaceAll(UNHASHED_FOLDER, folder));
    },
  };
}
