// Takes changes of one configuration over into another one, through the review.

import { useNavigate } from '@tanstack/react-router';
import { useState } from 'react';
import { call } from '@/api/client';
import {
  type Configuration,
  hasKeys,
  isPublished,
  type Name,
  NO_RELEASE,
  NO_VERSION,
  type Release,
  useConfiguration,
} from '@/features/configuration/data';
import { attributesOf } from '@/features/configuration/draft/attributes';
import { readDraft } from '@/features/configuration/draft/storage';
import { storeFirstDraft } from '@/features/configuration/draft/use-draft';
import { AttributeChanges } from '@/features/configuration/review/AttributeChanges';
import { ReviewDialog, usePublishedLabel, useSeen } from '@/features/configuration/review/ReviewDialog';
import { useProcedure } from '@/features/configuration/review/use-procedure';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { SafeText } from '@/ui/SafeText';
import { Banner, Loaded } from '@/ui/states';
import { toast } from '@/ui/toast';
import { ChangeChoices } from './ChangeChoices';
import type { TakeOver } from './DifferenceTable';
import { messages } from './messages';
import { useChoices } from './use-choices';

export function TakeOverDialog({ source, target, mayWrite, onClose }: TakeOver & { onClose: () => void }) {
  const t = useMessages(messages);
  const from = useConfiguration(source);
  const into = useConfiguration(target);
  if (from.data && into.data !== undefined && from.isFetchedAfterMount && into.isFetchedAfterMount) {
    return <Review source={from.data} name={target} current={into.data} mayWrite={mayWrite} onClose={onClose} />;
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
  mayWrite: boolean;
  onClose: () => void;
}

function Review({ name, current, onClose, ...props }: Props) {
  const t = useMessages(messages);
  const namespaceName = useNamespaceName();
  const publishedLabel = usePublishedLabel();
  const [source] = useState(props.source);
  const [seen, outdated] = useSeen<Release>(current ?? NO_RELEASE, (release) => release.version);
  const [note, setNote] = useState('');
  const isNew = seen.version === NO_VERSION;
  const { type, description, application, tags } = source;
  const choices = useChoices(
    name,
    seen.type === type && hasKeys(type) ? type : undefined,
    source.content,
    seen.content,
  );
  const content = isNew ? source.content : choices.content;
  const body = {
    content,
    baseVersion: seen.version,
    note: note.trim() || undefined,
    ...(isNew && { type, description, application, tags }),
  };
  const procedure = useProcedure(name, body, { asProposal: !props.mayWrite });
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
      procedure={procedure}
      foldsKeys={!isNew}
      notices={
        isNew ? (
          <>
            <EditFirst name={name} source={source} note={note} />
            <AttributeChanges before={undefined} after={attributesOf(source, type)} />
          </>
        ) : (
          <ChangeChoices {...choices} />
        )
      }
      onDone={() => {
        toast(t.done(name.name));
        onClose();
      }}
      onClose={onClose}
    />
  );
}

/** Opens the editor of the target with a copy of the source, or with the draft that the target has already. */
function EditFirst({ name, source, note }: { name: Name; source: Configuration; note: string }) {
  const t = useMessages(messages);
  const navigate = useNavigate();
  const [hasDraft] = useState(() => readDraft(name) !== undefined);
  const edit = () => {
    if (hasDraft || storeFirstDraft(name, source.content, { attributes: attributesOf(source, source.type), note }))
      void navigate({ to: '/configuration', search: name });
    else toast(t.noRoomForDraft, 'bad');
  };
  const button = (
    <Button small onPress={edit}>
      {hasDraft ? t.openDraft : t.editFirst}
    </Button>
  );
  return (
    <Banner tone="info" action={button}>
      {t.copiesAll}
    </Banner>
  );
}
