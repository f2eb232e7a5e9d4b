// Builds the console into `dist/`, and serves it for development in front of the node at ROLLCALL_NODE.
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { hashedFolder, UNHASHED_FOLDER } from './build/hashed-folder.ts';
import { onlyOurLocales } from './build/only-our-locales.ts';

export default defineConfig({
  base: './',
  plugins: [onlyOurLocales(), hashedFolder()],
  resolve: { alias: { '@': fileURLToPath(new URL('src', import.meta.url)) } },
  server: { proxy: { '/rollcall': { target: process.env.ROLLCALL_NODE ?? 'http://127.0.0.1:8848' } } },
  build: {
    cssCodeSplit: false,
    modulePreload: { polyfill: false },
    license: { fileName: `${UNHASHED_FOLDER}/licenses.txt` },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 800,
    rolldownOptions: {
      // "use client" is for rendering on a server, which the console does not do.
      onLog: (level, log, handle) => (log.code === 'MODULE_LEVEL_DIRECTIVE' ? undefined : handle(level, log)),
      output: {
        entryFileNames: `${UNHASHED_FOLDER}/console.js`,
        chunkFileNames: `${UNHASHED_FOLDER}/[name].js`,
        assetFileNames: `${UNHASHED_FOLDER}/[name][extname]`,
        // Libraries change seldom, so git stores their file seldom.
        codeSplitting: { groups: [{ name: 'libraries', test: /node_modules/, tags: ['$initial'] }] },
      },
    },
  },
  test: { include: ['src/**/*.test.ts'], pool: 'threads', isolate: false },
});
