// Names the rollout that a change ends, or must wait for.

import { ConcernsAll } from '@/features/changes/FileList';
import { rolloutMessages } from '@/features/rollouts/messages';
import { openRolloutOf, type Rollout, useRolloutContent, useRollouts } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { shorten } from '@/text/visible';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import type { Name } from '../data';
import { keyMessages } from '../keys/messages';
import { type Content, useChangedKeys } from '../keys/use-changed-keys';
import { messages } from '../messages';
import { type Concerned, fateOfRollout } from './audience';

const MOST_KEYS = 4;

interface Props {
  /** Several must be of one namespace. */
  name: Name | Name[];
  concerned: Concerned;
  /** What the listeners of the rollout get in its place. */
  after?: Content;
}

export function RolloutNotice({ name, concerned, after }: Props) {
  const t = useMessages(rolloutMessages);
  const { anonymous } = useMessages(messages);
  const names = [name].flat();
  const { data, error } = useRollouts(names[0]?.namespace);
  const fate = fateOfRollout(concerned);
  const notice = (rollout: Rollout) => {
    const { id, author, step, steps, heldBack, chosen } = rollout;
    return (
      <Banner key={id} tone="warning">
        <SafeText>
          {t.fates[fate](t.named(id, rollout.name, author ?? anonymous, t.stepOf(step, steps.length)))}
        </SafeText>{' '}
        {fate !== 'blocks' && !heldBack && (
          <>
            {t.havingIt(chosen)} {after?.content && <ChangesThere rollout={rollout} after={after} />}
          </>
        )}
        <ConcernsAll set={rollout} />
      </Banner>
    );
  };
  if (!data && error) return <Banner tone="warning">{t.unknown}</Banner>;
  const open = names.flatMap((each) => openRolloutOf(each, data) ?? []);
  return open.filter(({ id }, index) => open.findIndex((other) => other.id === id) === index).map(notice);
}

/** The diff of a review begins at the published content, so it does not show these. */
function ChangesThere({ rollout, after }: { rollout: Rollout; after: Content }) {
  const [t, words] = [useMessages(rolloutMessages), useMessages(keyMessages)];
  const before = useRolloutContent(rollout, rollout).data;
  const { changes } = useChangedKeys(rollout, before && { ...after, content: before.content }, after);
  if (!changes?.keyCount) return null;
  const value = (text: string | null | undefined) => shorten(text ?? words.absent, 40);
  const keys = changes.keys.slice(0, MOST_KEYS).map((key) => `${key.path}: ${value(key.before)} → ${value(key.after)}`);
  return (
    <>
      {t.theyGet}{' '}
      <SafeText mono limit={500}>
        {keys.join('; ')}
      </SafeText>{' '}
      {changes.keyCount > keys.length && words.more(changes.keyCount - keys.length)}
    </>
  );
}
