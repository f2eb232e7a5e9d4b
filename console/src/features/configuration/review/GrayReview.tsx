// The review of the end of a gray release: everybody gets its content, or its clients get that of everybody.

import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Banner } from '@/ui/states';
import {
  type Format,
  fetchRelease,
  grayId,
  isPublished,
  type Name,
  NO_VERSION,
  type Release,
  useRequirements,
} from '../data';
import { attributesOf } from '../draft/attributes';
import { messages } from '../messages';
import { AttributeChanges } from './AttributeChanges';
import { ReviewDialog, usePublishedLabel, useSeen } from './ReviewDialog';
import { useProcedure } from './use-procedure';

interface Props {
  action: 'promote' | 'withdraw';
  name: Name;
  format: Format;
  formal: Release;
  gray: Schema['GrayReleaseWithContent'];
  /** Gets the new version of a promotion. */
  onDone: (version: string | undefined) => void;
  onClose: () => void;
}

export function GrayReview({ action, name, format, onDone, onClose, ...current }: Props) {
  const t = useMessages(messages);
  const publishedLabel = usePublishedLabel();
  const [{ formal, gray }, outdated] = useSeen(current, (both) => `${both.formal.version} ${both.gray.version}`);
  const [typedNote, setNote] = useState(action === 'promote' ? (gray.note ?? '') : '');
  const note = typedNote.trim() || undefined;
  const query = { ...name, tag: gray.tag ?? undefined };
  const formalSide = { label: publishedLabel(formal.version), content: formal.content };
  const graySide = { label: t.grayRelease, content: gray.content };
  const { type, description, application, tags } = gray.promotedAttributes ?? {};
  const change = { type, description, application, tags, content: gray.content, baseVersion: formal.version, note };
  // No rollout can start beside a gray release.
  const procedure = useProcedure(name, change, {
    isDirect: Boolean(useRequirements(name).data?.rollout) || action === 'withdraw',
  });
  const shared = { name, format, outdated, onClose };
  if (action === 'withdraw') {
    return (
      <ReviewDialog
        {...shared}
        title={t.withdrawTitle(name.name)}
        concerned={{ gray: [gray] }}
        // Rules take the end of the only release for a removal.
        procedure={formal.version === NO_VERSION ? procedure : undefined}
        before={graySide}
        after={formalSide}
        note={[typedNote, setNote]}
        request={call('DELETE', 'configuration/gray', { query: { ...query, baseVersion: gray.version, note } })}
        verify={async () => (await fetchRelease(name, grayId(gray.tag))).version === NO_VERSION}
        confirm={t.withdraw}
        onDone={() => onDone(undefined)}
      />
    );
  }
  return (
    <ReviewDialog
      {...shared}
      title={t.promoteTitle(name.name)}
      concerned={procedure.asProposal ? undefined : { gray: [gray], formal: true }}
      procedure={procedure}
      before={formalSide}
      after={graySide}
      note={[typedNote, setNote]}
      request={call('POST', 'configuration/gray/promote', {
        query,
        body: { baseVersion: formal.version, grayVersion: gray.version, note },
      })}
      verify={() => isPublished(name, gray.content, formal.version)}
      confirm={t.promote}
      notices={
        <>
          {BigInt(formal.version) > BigInt(gray.firstVersion ?? gray.version) && (
            <Banner tone="warning">{t.formalIsNewer}</Banner>
          )}
          {procedure.asProposal && <Banner tone="info">{t.grayStays}</Banner>}
          {gray.promotedAttributes && (
            <AttributeChanges
              before={attributesOf(formal, format)}
              after={attributesOf(gray.promotedAttributes, format)}
            />
          )}
        </>
      }
      onDone={(answer) => onDone(answer?.version)}
    />
  );
}
