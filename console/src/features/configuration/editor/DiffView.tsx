// The differences between two contents: their keys, and their lines side by side, or in one column in a narrow window.

import { MergeView, unifiedMergeView } from '@codemirror/merge';
import { EditorView } from '@codemirror/view';
import { useLayoutEffect, useMemo, useRef, useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { Checkbox } from '@/ui/fields';
import { useIsNarrow } from '@/ui/narrow';
import { SafeText } from '@/ui/SafeText';
import type { Format, Name } from '../data';
import { ChangedKeys, type KeyOptions } from '../keys/ChangedKeys';
import { messages } from '../messages';
import { type Form, formOf, LARGE_CONTENT, plainText } from '../text/bytes';
import { changesOf } from './changes';
import { BASICS, labelled, languageOf, READ_ONLY } from './extensions';

export interface DiffSide {
  label: string;
  content: string;
  /** If it is not that of the view. */
  format?: Format;
}

interface Props extends KeyOptions {
  name: Name;
  before: DiffSide;
  after: DiffSide;
  format: Format;
}

export function DiffView({ before, after, format, ...ofKeys }: Props) {
  const t = useMessages(messages);
  const host = useRef<HTMLDivElement>(null);
  const [showsAll, setShowsAll] = useState(false);
  const a = useMemo(() => ({ text: plainText(before.content), form: formOf(before.content) }), [before.content]);
  const b = useMemo(() => ({ text: plainText(after.content), form: formOf(after.content) }), [after.content]);
  const isNarrow = useIsNarrow();
  const isSame = a.text === b.text;
  useLayoutEffect(() => {
    const parent = host.current ?? undefined;
    const length = Math.max(a.text.length, b.text.length);
    const side = (label: string) => [
      BASICS,
      READ_ONLY,
      EditorView.lineWrapping,
      languageOf(format, length),
      labelled(label, t.phrases),
    ];
    const options = {
      diffConfig: { override: changesOf },
      collapseUnchanged: showsAll || isSame ? undefined : { margin: 3, minSize: 4 },
    };
    // One column draws all removed lines at once.
    const view =
      length < LARGE_CONTENT && isNarrow
        ? new EditorView({
            parent,
            doc: b.text,
            extensions: [side(after.label), unifiedMergeView({ ...options, original: a.text, mergeControls: false })],
          })
        : new MergeView({
            ...options,
            parent,
            a: { doc: a.text, extensions: side(before.label) },
            b: { doc: b.text, extensions: side(after.label) },
          });
    return () => view.destroy();
  }, [a, b, isSame, isNarrow, format, showsAll, before.label, after.label, t]);
  const formName = ({ lineEnds, hasBom }: Form) => t.lineEnds[lineEnds] + (hasBom ? ' + BOM' : '');
  const [formA, formB] = [formName(a.form), formName(b.form)];
  const remarks = [
    isSame && (before.content === after.content ? t.noDifference : t.sameLines),
    formA !== formB && a.text !== '' && b.text !== '' && t.formChange(formA, formB),
  ].filter(Boolean);
  return (
    <div className="code-frame fill">
      <ChangedKeys
        {...ofKeys}
        before={{ ...before, format: before.format ?? format }}
        after={{ ...after, format: after.format ?? format }}
      />
      <div className="diff-labels">
        <SafeText>{before.label}</SafeText>
        <span>
          <SafeText>{after.label}</SafeText>
          {!isSame && <Checkbox label={t.allLines} value={showsAll} onChange={setShowsAll} />}
        </span>
      </div>
      {remarks.length > 0 && <p className="diff-remark">{remarks.join(' · ')}</p>}
      <div ref={host} className="code diff" />
    </div>
  );
}
