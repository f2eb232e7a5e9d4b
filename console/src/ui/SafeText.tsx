// Text that a user or a client has chosen. It stays text, cannot reorder its neighbours, and hides nothing.
import { useMessages } from '@/i18n/messages';
import { shorten, visible, visibleParts } from '@/text/visible';
import { commonMessages } from './messages';

/** As in `providers:com.example.OrderService:1.0.0:`. */
const JAVA_PACKAGE = /^(\w+:)?([a-z]\w*\.){2,}(?=[A-Z])/;

interface Props {
  children: string | null | undefined;
  mono?: boolean;
  /** Keeps line ends and tabs. */
  multiline?: boolean;
  /** It is written for people, so the full-width space of Chinese indents gets no mark. */
  isProse?: boolean;
  /** Characters to draw; the number of the others is shown. */
  limit?: number;
  /** It is the name of a service. The package of a Java interface then steps back, and the line may break after it. */
  isName?: boolean;
}

export function SafeText({ children, mono, multiline, isProse, isName, limit = 1_000 }: Props) {
  const t = useMessages(commonMessages);
  const text = children ?? '';
  const prefix = (isName && JAVA_PACKAGE.exec(text.slice(0, limit))?.[0]) || '';
  const shown = text.slice(prefix.length, limit);
  return (
    <bdi
      dir="ltr"
      className={['text', mono && 'mono', multiline && 'multiline'].filter(Boolean).join(' ')}
      title={text.length > 32 && !multiline ? visible(shorten(text, 500)) : undefined}
    >
      {prefix && (
        <span className="package">
          {prefix}
          <wbr />
        </span>
      )}
      {visibleParts(shown, multiline, isProse).map((part, index) =>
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
