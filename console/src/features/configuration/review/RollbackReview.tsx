// The review of a former version that is published anew: a rollback, or the return of a removed configuration.

import { useState } from 'react';
import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { PartOfSet } from '@/features/changes/PartOfSet';
import { useMessages } from '@/i18n/messages';
import type { Publication } from '../Delivery';
import { type Format, isPublished, type Name, NO_VERSION, type Release, useVersions } from '../data';
import { attributesOf } from '../draft/attributes';
import { messages } from '../messages';
import { AttributeChanges } from './AttributeChanges';
import { ReviewDialog, usePublishedLabel, useSeen } from './ReviewDialog';
import { useProcedure } from './use-procedure';

interface Props {
  name: Name;
  format: Format;
  current: Release;
  former: Release;
  /** It is the version before the last change. */
  isPrevious: boolean;
  mayWrite: boolean;
  onDone: (publication: Publication) => void;
  onClose: () => void;
}

export function RollbackReview({ name, format, current, former, isPrevious, mayWrite, onDone, onClose }: Props) {
  const t = useMessages(messages);
  const publishedLabel = usePublishedLabel();
  const [seen, outdated] = useSeen(current, (release) => release.version);
  const [note, setNote] = useState('');
  const isRemoved = seen.version === NO_VERSION;
  const removal = useVersions(name).data?.[0]?.version;
  const last = (isRemoved ? removal : seen.version) ?? NO_VERSION;
  const isUndo = isPrevious && last !== NO_VERSION;
  const set = useApi(call('GET', 'change', { query: { id: last } }), { live: false, enabled: isUndo });
  const body = { version: former.version, baseVersion: seen.version, note: note.trim() || undefined };
  const { content, type, description, application, tags } = former;
  const change = { content, type, description, application, tags, baseVersion: seen.version, note: body.note };
  const procedure = useProcedure(name, change, { isUndo: isPrevious && mayWrite, asProposal: !mayWrite });
  return (
    <ReviewDialog
      title={(isRemoved ? t.restoreTitle : t.rollBackTitle)(name.name, former.version)}
      name={name}
      format={former.type ?? format}
      before={{ label: publishedLabel(seen.version), content: seen.content, format: seen.type }}
      after={{ label: t.version(former.version), content: former.content }}
      note={[note, setNote]}
      request={set.isLoading ? undefined : call('POST', 'configuration/restore', { query: name, body })}
      verify={() => isPublished(name, former.content, seen.version)}
      confirm={isRemoved ? t.restore : t.rollBack}
      outdated={outdated}
      procedure={procedure}
      notices={
        <>
          {isUndo && set.data && <PartOfSet change={set.data} version={last} />}
          <AttributeChanges
            before={isRemoved ? undefined : attributesOf(seen, format)}
            after={attributesOf(former, format)}
          />
        </>
      }
      onDone={(answer) => onDone({ version: answer?.version, isGray: false })}
      onClose={onClose}
    />
  );
}
