// The filter above a table. `/` puts the focus into the first one of a page.
import { ListFilter } from 'lucide-react';
import { useEffect, useEffectEvent, useRef, useState } from 'react';

const PAUSE_MS = 200;

interface Props {
  /** Also the placeholder, unless there is one. */
  label: string;
  placeholder?: string;
  value: string | undefined;
  /** Called after a pause in typing, and not in the middle of a word of an IME. An empty filter is `undefined`. */
  onChange: (value: string | undefined) => void;
}

export function FilterField({ label, placeholder = label, value = '', onChange }: Props) {
  const [typed, setTyped] = useState(value);
  const [composing, setComposing] = useState(false);
  const reported = useRef(value);
  const report = useEffectEvent((text: string) => {
    reported.current = text;
    onChange(text || undefined);
  });
  useEffect(() => {
    if (value !== reported.current) setTyped(value);
    reported.current = value;
  }, [value]);
  useEffect(() => {
    if (composing || typed === reported.current) return;
    const timer = setTimeout(() => report(typed), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, composing]);
  return (
    <div className="filter">
      <ListFilter aria-hidden />
      <input
        className="input"
        type="search"
        aria-label={label}
        placeholder={placeholder}
        spellCheck={false}
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
        onCompositionStart={() => setComposing(true)}
        onCompositionEnd={() => setComposing(false)}
      />
    </div>
  );
}
