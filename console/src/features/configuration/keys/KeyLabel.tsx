// What a person would call the place of a key, and why it changes where its values do not show that.
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { SafeText } from '@/ui/SafeText';
import { keyMessages } from './messages';
import './keys.css';

export function KeyLabel({ label, cause }: Schema['DifferenceLabel']) {
  const t = useMessages(keyMessages);
  const text = [label, cause && t.causes[cause]].filter(Boolean).join(' · ');
  return (
    text && (
      <span className="key-label">
        <SafeText limit={300}>{text}</SafeText>
      </span>
    )
  );
}
