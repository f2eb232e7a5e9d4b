// What the editor and the diff view have in common. Their look is in editor.css.

import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import { StreamLanguage, syntaxHighlighting } from '@codemirror/language';
import { properties } from '@codemirror/legacy-modes/mode/properties';
import { toml } from '@codemirror/legacy-modes/mode/toml';
import { html, xml } from '@codemirror/legacy-modes/mode/xml';
import { EditorState, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, lineNumbers } from '@codemirror/view';
import { classHighlighter } from '@lezer/highlight';
import { visible } from '@/text/visible';
import { cspNonce } from '@/ui/csp-nonce';
import type { Format } from '../data';
import { LARGE_CONTENT } from '../text/bytes';
import './editor.css';

const LANGUAGES: Record<Format, Extension> = {
  yaml: yaml(),
  json: json(),
  properties: StreamLanguage.define(properties),
  toml: StreamLanguage.define(toml),
  xml: StreamLanguage.define(xml),
  html: StreamLanguage.define(html),
  text: [],
};

export const BASICS: Extension = [
  EditorView.cspNonce.of(cspNonce()),
  lineNumbers(),
  syntaxHighlighting(classHighlighter),
  highlightSpecialChars({
    addSpecialChars: /\p{Cf}|(?! )\p{Zs}/u,
    render(code) {
      const mark = document.createElement('span');
      mark.className = 'text-mark';
      mark.textContent = visible(String.fromCodePoint(code));
      return mark;
    },
  }),
];

/** The content can still take the focus, so that the keyboard can scroll and search it. */
export const READ_ONLY: Extension = [EditorState.readOnly.of(true), EditorView.editable.of(false)];

export function languageOf(format: Format, length: number): Extension {
  return length > LARGE_CONTENT ? [] : LANGUAGES[format];
}

export function labelled(label: string, phrases: Record<string, string>): Extension {
  return [EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }), EditorState.phrases.of(phrases)];
}
