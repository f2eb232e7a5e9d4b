// Text that a user or a client has chosen. It stays text, cannot reorder its neighbours, and hides nothing.
import { useMessages } from '@/i18n/messages';
import { shorten, visible, visibleParts } from '@/text/visible';
import { commonMessages } from './messages';

interface Props {
  children: string | null | undefined;
  mono?: boolean;
  /** Keeps line ends and tabs. */
  multiline?: boolean;
  /** Characters to draw; the number of the others is shown. */
  limit?: number;
}

export function SafeText({ children, mono, multiline, limit = 1_000 }: Props) {
  const t = useMessages(commonMessages);
  const text = children ?? '';
  const shown = text.slice(0, limit);
  return (
    <bdi
      dir="ltr"
      className={['text', mono && 'mono', multiline && 'multiline'].filter(Boolean).join(' ')}
      title={text.length > 32 && !multiline ? visible(shorten(text, 500)) : undefined}
    >
      {visibleParts(shown, multiline).map((part, index) =>
        part.isMark ? (
          <span key={index} className="text-mark">
            {part.text}
          </span>
        ) : (
          part.text
        ),
      )}
      {text.length > limit && <span className="muted">{t.moreCharacters(text.length - limit)}</span>}
    </bdi>
  );
}
