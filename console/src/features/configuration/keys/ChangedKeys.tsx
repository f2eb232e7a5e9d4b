// The keys that a change touches, with their old and new values.

import { Link } from '@tanstack/react-router';
import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import type { Name } from '../data';
import { fromFirstDifference, VALUE_LIMIT } from './first-difference';
import { KeyLabel } from './KeyLabel';
import { keyMessages } from './messages';
import { type Content, useChangedKeys } from './use-changed-keys';
import './keys.css';

const MOST_SHOWN = 200;
const MOST_OVERRIDDEN = 5;

export interface KeyOptions {
  /** At first, only their number shows. */
  foldsKeys?: boolean;
  /** Each key leads to its history. */
  linksKeys?: boolean;
}

export function ChangedKeys({
  name,
  before,
  after,
  foldsKeys,
  linksKeys,
}: KeyOptions & { name: Name; before: Content; after: Content }) {
  const t = useMessages(keyMessages);
  const { changes, obstacle, pending } = useChangedKeys(name, before, after);
  const overridden = changes?.overridden?.slice(0, MOST_OVERRIDDEN) ?? [];
  const withoutEffect = overridden.length > 0 && (
    <div className="changed-keys">
      <Banner tone="warning">
        <SafeText multiline>
          {overridden.map(({ path, line, winningLine }) => t.overridden(path, line, winningLine)).join('\n')}
        </SafeText>
      </Banner>
    </div>
  );
  if (!changes?.keyCount) {
    const remark = pending ? t.comparing : obstacle ? t.onlyLines(t.obstacles[obstacle]) : changes && t.none;
    return withoutEffect || (remark && <p className="changed-keys muted">{remark}</p>);
  }
  return (
    <>
      {withoutEffect}
      <details className="changed-keys" open={!foldsKeys}>
        <summary>{t.count(changes.keyCount)}</summary>
        <KeyBox changes={changes} link={linksKeys ? (path) => <KeyLink name={name} path={path} /> : undefined} />
      </details>
    </>
  );
}

export function KeyLink({ name, path, gray }: { name: Name; path: string; gray?: string }) {
  const t = useMessages(keyMessages);
  return (
    <Link to="/configuration" search={{ ...name, gray, tab: 'versions', key: path }} title={visible(t.historyOf(path))}>
      <SafeText mono limit={200}>
        {path}
      </SafeText>
    </Link>
  );
}

export function KeyBox({ changes, link }: { changes: Schema['ChangedKeys']; link?: (path: string) => ReactNode }) {
  const t = useMessages(keyMessages);
  const shown = changes.keys.slice(0, MOST_SHOWN);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <div className="key-box" tabIndex={0}>
      <table className="key-table" aria-label={t.changedKeys}>
        <tbody>
          {shown.map(({ path, before, after, label, cause }, index) => (
            <tr key={index}>
              <th scope="row">
                {link?.(path) ?? (
                  <SafeText mono limit={200}>
                    {path}
                  </SafeText>
                )}
                <KeyLabel label={label} cause={cause} />
              </th>
              <td title={t.before}>
                <Value value={before} other={after} />
              </td>
              <td className="muted">→</td>
              <td title={t.after}>
                <Value value={after} other={before} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {changes.keyCount > shown.length && <p className="muted">{t.more(changes.keyCount - shown.length)}</p>}
    </div>
  );
}

/** `other` is the value with which it is compared. */
export function Value({ value, other }: Record<'value' | 'other', string | null | undefined>) {
  const t = useMessages(keyMessages);
  return value ? (
    <SafeText mono multiline limit={VALUE_LIMIT}>
      {fromFirstDifference(value, other)}
    </SafeText>
  ) : (
    <span className="muted">{value === '' ? t.emptyValue : t.absent}</span>
  );
}
