// Shows a content, and lets the user edit it. What it gives back has the bytes of the original on all untouched lines.

import { defaultKeymap, history, historyKeymap, indentWithTab } from '@codemirror/commands';
import { bracketMatching, foldGutter, foldKeymap } from '@codemirror/language';
import { lintGutter, setDiagnostics } from '@codemirror/lint';
import { openSearchPanel, search, searchKeymap } from '@codemirror/search';
import { Compartment, EditorState, type Extension } from '@codemirror/state';
import {
  EditorView,
  type EditorViewConfig,
  highlightActiveLine,
  highlightActiveLineGutter,
  keymap,
  type ViewUpdate,
} from '@codemirror/view';
import {
  type Ref,
  type RefObject,
  useEffect,
  useEffectEvent,
  useImperativeHandle,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import type { Format } from '../data';
import { messages } from '../messages';
import { plainText, withBytesOf } from '../text/bytes';
import { pathAtCursor } from './cursor-path';
import { BASICS, labelled, languageOf, READ_ONLY } from './extensions';

export interface EditorHandle {
  goTo(line: number, column?: number): void;
  /** At the cursor, or in place of the selection. */
  insert(text: string): void;
  find(): void;
}

/** What the editor keeps while another tab is shown: text, cursor, folds, undo history and scroll position. */
export interface EditorMemory extends Pick<EditorViewConfig, 'state' | 'scrollTo'> {
  shown?: string | number;
  /** The content whose bytes untouched lines have. */
  original?: string;
  line?: number;
}

interface Props {
  /** While the user edits, it is taken only when `generation` changes. */
  content: string;
  generation: number;
  format: Format;
  readOnly: boolean;
  mistake: (Schema['SyntaxMistake'] & { isError: boolean }) | null | undefined;
  /** The line to open at. */
  line: number | undefined;
  /** `read` makes the content, which takes a while for a long one. */
  onEdit: (read: () => string) => void;
  /** Gets the key path at the cursor. */
  onPath: (path: string) => void;
  memory: EditorMemory;
  ref: Ref<EditorHandle>;
}

/** Left to itself, Chromium gives the new text the colour of the replaced one, by a style that the CSP forbids. */
const TYPING_OVER = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    const { state } = view;
    if (inputType !== 'insertText' || !data || state.selection.main.empty || state.readOnly) return false;
    view.dispatch(state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
    return true;
  },
});

const settings = new Compartment();
const TOOLS: Extension = [
  BASICS,
  TYPING_OVER,
  history(),
  lintGutter(),
  foldGutter(),
  bracketMatching(),
  highlightActiveLine(),
  highlightActiveLineGutter(),
  search({ top: true }),
  keymap.of([...searchKeymap, ...foldKeymap, ...defaultKeymap, ...historyKeymap]),
  settings.of([]),
];

/** The view, with the text of `content` whenever `shown` changes. */
function useView(host: RefObject<HTMLElement | null>, memory: EditorMemory, content: string, shown: string | number) {
  const [view, setView] = useState<EditorView>();
  const show = useEffectEvent((target: EditorView) => {
    if (memory.shown === shown) return;
    Object.assign(memory, { shown, original: content });
    const doc = plainText(content);
    if (target.state.doc.toString() === doc) return;
    const anchor = Math.min(target.state.selection.main.head, doc.length);
    // A new state has no history, so undo cannot take back the lines of another author.
    target.setState(EditorState.create({ doc, selection: { anchor }, extensions: TOOLS }));
  });
  useLayoutEffect(() => {
    const { state = EditorState.create({ extensions: TOOLS }), scrollTo } = memory;
    const created = new EditorView({ parent: host.current ?? undefined, state, scrollTo });
    setView(created);
    return () => {
      Object.assign(memory, { state: created.state, scrollTo: created.scrollSnapshot() });
      created.destroy();
    };
  }, [host, memory]);
  useLayoutEffect(() => {
    if (view) show(view);
  }, [view, shown]);
  return view;
}

export function CodeEditor(props: Props) {
  const { content, generation, format, readOnly, mistake, line, memory, ref } = props;
  const t = useMessages(messages);
  const host = useRef<HTMLDivElement>(null);
  const shown = readOnly ? content : generation;
  const view = useView(host, memory, content, shown);
  const updated = useEffectEvent(({ state, docChanged, transactions }: ViewUpdate) => {
    const { original = '' } = memory;
    if (docChanged) props.onEdit(() => withBytesOf(original, state.doc.toString()));
    if (transactions.length > 0) props.onPath(pathAtCursor(state, format));
  });
  // A new state needs its settings again.
  useLayoutEffect(() => {
    const mode = readOnly
      ? READ_ONLY
      : [keymap.of([indentWithTab]), EditorView.contentAttributes.of({ 'aria-description': t.editorKeys })];
    const listener = EditorView.updateListener.of((update) => updated(update));
    view?.dispatch({
      effects: settings.reconfigure([
        mode,
        listener,
        languageOf(format, view.state.doc.length),
        labelled(t.content, t.phrases),
      ]),
    });
  }, [view, shown, readOnly, format, t]);
  useEffect(() => {
    if (!view) return;
    if (line && line !== memory.line) goTo(view, line);
    memory.line = line;
  }, [view, line, memory]);
  useEffect(() => {
    // The arrow keys of the tabs must be able to pass this tab.
    if (!readOnly && !document.activeElement?.closest('[role=tab], [role=dialog]')) view?.focus();
  }, [view, readOnly]);
  useEffect(() => {
    if (!view) return;
    const marked = mistake && lineAt(view, mistake.line);
    view.dispatch(
      setDiagnostics(
        view.state,
        marked
          ? [
              {
                from: marked.from,
                to: marked.to,
                severity: mistake.isError ? 'error' : 'warning',
                message: visible(mistake.message),
              },
            ]
          : [],
      ),
    );
  }, [view, mistake]);
  useImperativeHandle(
    ref,
    () => ({
      goTo: (target, column) => view && goTo(view, target, column),
      find: () => view && openSearchPanel(view),
      insert: (text) => view && insert(view, text),
    }),
    [view],
  );
  return <div ref={host} className={readOnly && !line ? 'code resting' : 'code'} />;
}

function lineAt({ state: { doc } }: EditorView, line: number) {
  return doc.line(Math.max(1, Math.min(line, doc.lines)));
}

function insert(view: EditorView, text: string): void {
  view.dispatch(view.state.replaceSelection(text), { userEvent: 'input.paste', scrollIntoView: true });
  view.focus();
}

function goTo(view: EditorView, line: number, column = 1): void {
  const { from, to } = lineAt(view, line);
  const anchor = Math.min(from + Math.max(column, 1) - 1, to);
  view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'center' }) });
  view.focus();
}
