// Takes changes of one configuration over into another one, through the review.
import { useMemo, useState } from 'react';
import { call } from '@/api/client';
import {
  type Configuration,
  isPublished,
  type Name,
  NO_RELEASE,
  NO_VERSION,
  type Release,
  useConfiguration,
} from '@/features/configuration/data';
import { ReviewDialog, usePublishedLabel, useSeen } from '@/features/configuration/review/ReviewDialog';
import { type Change, changesFrom, takeOver } from '@/features/configuration/text/take-over';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { Dialog } from '@/ui/Dialog';
import { SafeText } from '@/ui/SafeText';
import { Loaded } from '@/ui/states';
import { toast } from '@/ui/toast';
import type { TakeOver } from './DifferenceTable';
import { messages } from './messages';

/** More changes than these are taken all together. */
const MOST_CHOICES = 100;

export function TakeOverDialog({ source, target, onClose }: TakeOver & { onClose: () => void }) {
  const t = useMessages(messages);
  const from = useConfiguration(source);
  const into = useConfiguration(target);
  if (from.data && into.data !== undefined && from.isFetchedAfterMount && into.isFetchedAfterMount) {
    return <Review source={from.data} name={target} current={into.data} onClose={onClose} />;
  }
  return (
    <Dialog
      title={<SafeText>{t.takeOverTitle(target.name)}</SafeText>}
      namespace={target.namespace}
      size="full"
      onClose={onClose}
    >
      <Loaded query={from}>
        {(found) => (found ? <Loaded query={into}>{() => null}</Loaded> : <p>{t.sourceIsGone}</p>)}
      </Loaded>
    </Dialog>
  );
}

interface Props {
  source: Configuration;
  name: Name;
  current: Configuration | null;
  onClose: () => void;
}

function Review({ name, current, onClose, ...props }: Props) {
  const t = useMessages(messages);
  const namespaceName = useNamespaceName();
  const publishedLabel = usePublishedLabel();
  const [source] = useState(props.source);
  const [seen, outdated] = useSeen<Release>(current ?? NO_RELEASE, (release) => release.version);
  const [note, setNote] = useState('');
  // By their place in the source, which stays when the target changes.
  const [leftOut, setLeftOut] = useState<ReadonlySet<number>>(new Set());
  const isNew = seen.version === NO_VERSION;
  const changes = useMemo(() => changesFrom(source.content, seen.content), [source, seen]);
  const content = useMemo(
    () =>
      takeOver(
        source.content,
        seen.content,
        changes.filter(({ fromB }) => !leftOut.has(fromB)),
      ),
    [source, seen, changes, leftOut],
  );
  const toggle = ({ fromB }: Change) => {
    const next = new Set(leftOut);
    if (!next.delete(fromB)) next.add(fromB);
    setLeftOut(next);
  };
  const { type, description, application, tags } = source;
  const body = {
    content,
    baseVersion: seen.version,
    note: note.trim() || undefined,
    ...(isNew && { type, description, application, tags }),
  };
  const choices = !isNew && changes.length > 1 && changes.length <= MOST_CHOICES && (
    <fieldset className="field">
      <legend>{t.changes}</legend>
      <div className="change-choices">
        {changes.map((change) => (
          <label key={change.fromB} className="checkbox">
            <input type="checkbox" checked={!leftOut.has(change.fromB)} onChange={() => toggle(change)} />
            <span className="muted">{t.line(change.fromA + 1)}</span>
            <SafeText mono limit={200}>
              {change.sample}
            </SafeText>
          </label>
        ))}
      </div>
    </fieldset>
  );
  return (
    <ReviewDialog
      title={t.takeOverTitle(name.name)}
      name={name}
      format={current?.type ?? type}
      before={{ label: publishedLabel(seen.version), content: seen.content }}
      after={{ label: t.result(`${namespaceName(source.namespace)} / ${source.name}`), content }}
      note={[note, setNote]}
      request={content === seen.content ? undefined : call('PUT', 'configuration', { query: name, body })}
      verify={() => isPublished(name, content, seen.version)}
      confirm={t.publish}
      outdated={outdated}
      notices={choices}
      onDone={() => {
        toast(t.done(name.name));
        onClose();
      }}
      onClose={onClose}
    />
  );
}
