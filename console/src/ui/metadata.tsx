// Metadata: shown as tags, and edited as lines.
import type { ReactNode } from 'react';
import { useMessages } from '@/i18n/messages';
import { type Pairs, parsePairs } from '@/text/pairs';
import { Tag } from './Badge';
import { TextField } from './fields';
import { commonMessages } from './messages';
import { SafeText } from './SafeText';

const MOST_TAGS = 6;

/** For one line of a table. Keys that SDKs set for themselves come last. */
export function MetadataTags({ metadata }: { metadata: Pairs }) {
  const isPreserved = (key: string) => Number(key.startsWith('preserved.'));
  const pairs = Object.entries(metadata).sort(([a], [b]) => isPreserved(a) - isPreserved(b));
  return (
    <>
      {pairs.slice(0, MOST_TAGS).map(([key, value]) => (
        <Tag key={key}>
          <SafeText limit={120}>{`${key}=${value}`}</SafeText>
        </Tag>
      ))}
      {pairs.length > MOST_TAGS && <Tag>+{pairs.length - MOST_TAGS}</Tag>}
    </>
  );
}

export function MetadataField(props: { value: string; onChange: (text: string) => void; hint?: ReactNode }) {
  const t = useMessages(commonMessages);
  const parsed = parsePairs(props.value);
  const error = typeof parsed === 'number' && t.noPair(parsed);
  return (
    <TextField
      label={t.metadata}
      hint={t.onePairALine}
      error={error}
      placeholder="version=2.1"
      rows={4}
      mono
      {...props}
    />
  );
}
