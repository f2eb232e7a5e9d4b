// Leaves out the texts that React Aria has for languages which the console does not speak.
import type { Plugin } from 'vite';

const LOCALE_FILE = /node_modules\/(?:@?react-(?:aria|stately))[^\0]*\/([a-z]{2}-[A-Z]{2})\.m?js$/;

export function onlyOurLocales(): Plugin {
  return {
    name: 'only-our-locales',
    apply: 'build',
    enforce: 'pre',
    load(id) {
      const locale = LOCALE_FILE.exec(id)?.[1];
      return locale && !['en-US', 'zh-CN'].includes(locale) ? 'export default undefined;' : null;
    },
  };
}
