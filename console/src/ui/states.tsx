// What a page shows beside or in place of its data: loading, empty, failed, partial, stale, no right.
import { Lock, type LucideIcon, SearchX } from 'lucide-react';
import type { ReactNode } from 'react';
import { ApiError, hasStatus, type Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { askToSignIn } from '@/session/sign-in-request';
import { TONE_ICONS, type Tone } from './Badge';
import { Button } from './Button';
import { Snippet } from './copy';
import { useErrorText } from './error-text';
import { commonMessages } from './messages';
import { SafeText } from './SafeText';
import { Time } from './Time';

export function Banner({ tone, action, children }: { tone: Tone; action?: ReactNode; children: ReactNode }) {
  const Icon = TONE_ICONS[tone];
  return (
    <div className={`banner tone-${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon aria-hidden />
      <div className="grow">{children}</div>
      {action}
    </div>
  );
}

/** Appears only after 200 ms, so that a quick answer does not flicker. */
export function Skeleton() {
  const t = useMessages(commonMessages);
  return (
    <div className="skeleton" role="status" aria-label={t.loading}>
      <span />
      <span />
      <span />
      <span />
    </div>
  );
}

export function Empty({ icon: Icon, title, children }: { icon?: LucideIcon; title: string; children?: ReactNode }) {
  return (
    <div className="empty">
      {Icon && <Icon aria-hidden />}
      <p className="empty-title">
        <SafeText>{title}</SafeText>
      </p>
      {children}
    </div>
  );
}

/** The children can name hits in other namespaces. */
export function NoMatch({ onReset, children }: { onReset: () => void; children?: ReactNode }) {
  const t = useMessages(commonMessages);
  return (
    <Empty icon={SearchX} title={t.noMatch}>
      {children}
      <Button onPress={onReset}>{t.resetFilters}</Button>
    </Empty>
  );
}

export interface ErrorProps {
  error: Error | null | undefined;
  /** The words of the page for a refusal, in place of those of the node. */
  explain?: (refusal: ApiError) => string | undefined;
  onRetry?: () => void;
  offersSignIn?: boolean;
}

export function ErrorNotice({ error, explain, onRetry, offersSignIn = true }: ErrorProps) {
  const t = useMessages(commonMessages);
  const errorText = useErrorText();
  if (!error) return null;
  const failure = error instanceof ApiError ? error : undefined;
  const needsSignIn = failure?.status === 401 || failure?.code === 'originNotAllowed';
  const signIn = offersSignIn && needsSignIn && (
    <Button small onPress={askToSignIn}>
      {t.signIn}
    </Button>
  );
  const retry = onRetry && (
    <Button small onPress={onRetry}>
      {t.retry}
    </Button>
  );
  return (
    <Banner tone="bad" action={signIn || retry}>
      <SafeText multiline>{(failure && explain?.(failure)) ?? errorText(error)}</SafeText>
      {failure?.code === 'originNotAllowed' && (
        <Snippet title={t.allowOrigin}>{`allowed_origins = ["${location.origin}"]`}</Snippet>
      )}
    </Banner>
  );
}

/** A long dialog may be scrolled to either end. */
export const reveal = (element: HTMLElement | null) => element?.scrollIntoView({ block: 'nearest' });

/** The failure of what the user has just sent. It scrolls into view, or the button would seem dead. */
export function ActionError({ error, explain }: Pick<ErrorProps, 'error' | 'explain'>) {
  return (
    error && (
      <div ref={reveal} className="action-error">
        <ErrorNotice error={error} explain={explain} />
      </div>
    )
  );
}

/** Names the members whose part of an answer is missing. */
export function MissingNodes({ missing }: { missing: readonly Schema['MissingMember'][] | undefined }) {
  const t = useMessages(commonMessages);
  if (!missing?.length) return null;
  return (
    <Banner tone="warning">
      <SafeText>
        {t.missingNodes(missing.map(({ node, reason }) => (reason === 'older' ? t.olderNode(node) : node)).join(', '))}
      </SafeText>
    </Banner>
  );
}

export interface Loadable<T> {
  data: T | undefined;
  error: Error | null;
  dataUpdatedAt: number;
  refetch: () => unknown;
}

/** Renders the data of a query, or the state that it is in. Old data stay when a refresh fails. */
export function Loaded<T>({ query, children }: { query: Loadable<T>; children: (data: T) => ReactNode }) {
  const t = useMessages(commonMessages);
  const errorText = useErrorText();
  const { data, error } = query;
  const status = error instanceof ApiError ? error.status : undefined;
  // A sign-in or a setting mends the refusal of a host name, and its notice offers both.
  const lacksRight = hasStatus(error, 403) && error.code !== 'originNotAllowed';
  if (error && (lacksRight || (status === 401 && data === undefined))) {
    return (
      <Empty icon={Lock} title={status === 401 ? t.signInNeeded : t.noRight}>
        <SafeText multiline>{errorText(error)}</SafeText>
        {status === 401 && (
          <Button variant="primary" onPress={askToSignIn}>
            {t.signIn}
          </Button>
        )}
      </Empty>
    );
  }
  if (data === undefined) return error ? <ErrorNotice error={error} onRetry={query.refetch} /> : <Skeleton />;
  return (
    <>
      {error && (
        <Banner
          tone="warning"
          action={
            <Button small onPress={query.refetch}>
              {t.retry}
            </Button>
          }
        >
          {t.stale} <Time value={query.dataUpdatedAt} exact />. <SafeText multiline>{errorText(error)}</SafeText>
        </Banner>
      )}
      {children(data)}
    </>
  );
}
