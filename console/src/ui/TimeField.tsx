// A field for a point in time, in a toolbar. Its value is in RFC 3339, so that a link means the same in each time zone.
import { TextField } from './fields';

interface Props {
  label: string;
  value: string | undefined;
  onChange: (time: string | undefined) => void;
}

export function toTime(text: string | undefined): string | undefined {
  return text && !Number.isNaN(Date.parse(text)) ? new Date(text).toISOString() : undefined;
}

function toLocal(text: string | undefined): string {
  const date = new Date(toTime(text) ?? Number.NaN);
  return toTime(text) ? new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : '';
}

export function TimeField({ label, value, onChange }: Props) {
  return (
    <TextField
      inline
      type="datetime-local"
      max="9999-12-31T23:59"
      label={label}
      value={toLocal(value)}
      onChange={(text) => onChange(toTime(text))}
    />
  );
}
