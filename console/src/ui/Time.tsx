// A point in time: relative, and exact with its zone on hover.
import { useSyncExternalStore } from 'react';
import { language, useMessages } from '@/i18n/messages';
import { formatExact, formatRelative } from '@/i18n/time';
import { commonMessages } from './messages';

const TICK_MS = 5_000;
const listeners = new Set<() => void>();
let ticks = 0;
setInterval(() => {
  ticks += 1;
  for (const listener of listeners) listener();
}, TICK_MS);

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function Time({ value, exact }: { value: string | number | null | undefined; exact?: boolean }) {
  const t = useMessages(commonMessages);
  useSyncExternalStore(subscribe, () => (exact ? 0 : ticks));
  const date = new Date(value ?? Number.NaN);
  if (Number.isNaN(date.getTime())) return <span className="muted">{t.unknown}</span>;
  const relative = formatRelative(date.getTime(), Date.now(), language.get());
  return (
    <time dateTime={date.toISOString()} title={exact ? undefined : formatExact(date)}>
      {exact ? formatExact(date) : relative}
    </time>
  );
}
