// The review of a draft, which goes to everybody, at once or in steps, or becomes a gray release or a proposal.

import { call } from '@/api/client';
import { proposalMessages } from '@/features/proposals/messages';
import { isGray } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { splitList } from '@/text/list';
import { Checkbox, choicesOf, Segmented, TextField } from '@/ui/fields';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import type { Publication } from '../Delivery';
import { grayId, isPublished, NO_VERSION } from '../data';
import { attributesBody } from '../draft/attributes';
import { MergedNotice, useNewerText } from '../draft/DraftNotices';
import type { Draft } from '../draft/storage';
import { hasChanges } from '../draft/use-draft';
import { messages } from '../messages';
import type { Workbench } from '../use-workbench';
import { AttributeChanges } from './AttributeChanges';
import { ReviewDialog, usePublishedLabel, useSeen } from './ReviewDialog';
import { type Procedure, useProcedure } from './use-procedure';

interface Props {
  /** With `gray`, the draft is an edit of a gray release, and stays one. */
  bench: Workbench;
  draft: Draft;
  onPublished: (publication: Publication) => void;
  /** The draft has become a proposal or a rollout. */
  onHandedOver: () => void;
}

/** The change that a draft makes, and whom it goes to. Proposals and rollouts are never for chosen listeners. */
function useDraftChange({ bench, draft }: Props) {
  const change = {
    ...attributesBody(draft.attributes),
    ...(draft.baseVersion === NO_VERSION && { type: bench.format }),
    content: draft.content,
    baseVersion: draft.baseVersion,
    note: draft.note.trim() || undefined,
  };
  const replaces = bench.proposals.data?.find(({ id }) => id === draft.replaces)?.id;
  const procedure = useProcedure(bench.name, change, {
    inSteps: draft.audience === 'steps',
    asProposal: !bench.gray && (draft.asProposal || Boolean(bench.needs)),
    replaces,
    isDirect: Boolean(bench.gray),
    plan: [draft.plan, (plan) => bench.editing.change({ plan })],
  });
  const isForAll = procedure.asProposal || draft.audience === 'steps';
  const audience: Draft['audience'] = procedure.inSteps ? 'steps' : isForAll ? 'all' : draft.audience;
  return { change, procedure, audience, replaces: procedure.asProposal && replaces };
}

export function DraftReview(props: Props) {
  const { bench, draft } = props;
  const { name, merge } = bench;
  const [t, proposals] = [useMessages(messages), useMessages(proposalMessages)];
  const publishedLabel = usePublishedLabel();
  const newerText = useNewerText();
  const [grayReleases, grayOutdated] = useSeen(bench.configuration?.gray ?? [], (all) =>
    all.map((each) => each.version).join(),
  );
  const { change, procedure, audience, replaces } = useDraftChange(props);
  const { content, note } = change;
  const tag = audience === 'tag' ? draft.tag.trim() : undefined;
  const ips = audience === 'ips' ? splitList(draft.ips) : [];
  const gray = audience === 'ips' || audience === 'tag' ? grayId(tag) : undefined;
  // Addresses that a gray release loses get the content for everybody.
  const former = gray && tag !== '' ? grayReleases.find((each) => grayId(each.tag) === gray) : undefined;
  const baseVersion = gray && !bench.gray ? (former?.version ?? NO_VERSION) : draft.baseVersion;
  const request = gray
    ? call('PUT', 'configuration/gray', { query: { ...name, tag }, body: { content, baseVersion, ips, note } })
    : call('PUT', 'configuration', { query: name, body: change });
  const ready = content.trim() !== '' && (gray ? Boolean(tag) || ips.length > 0 : hasChanges(draft));
  const mergeFirst = merge.newer && {
    text: newerText(merge.newer),
    action: merge.newer.version === NO_VERSION ? t.reviewAgain : t.merge,
    onAction: merge.start,
  };
  const [formerIps, newIps] = [former?.ips.join(', '), ips.join(', ')];
  return (
    <ReviewDialog
      title={t.reviewTitle(name.name)}
      name={name}
      format={bench.format}
      concerned={gray ? { gray: [{ tag, ips }, ...(former ? [former] : [])] } : undefined}
      before={{ label: publishedLabel(draft.baseVersion), content: draft.base, format: bench.attributes.type }}
      after={{ label: t.yourDraft, content }}
      note={[draft.note, (next) => bench.editing.change({ note: next })]}
      request={ready ? request : undefined}
      verify={() => isPublished(name, content, baseVersion, gray)}
      confirm={gray ? t.publishGray : t.publish}
      cancel={t.backToEditor}
      outdated={mergeFirst ?? (gray && !bench.gray ? grayOutdated : undefined)}
      procedure={procedure}
      notices={
        <>
          <MergedNotice merge={merge} />
          {!gray && (draft.audience === 'ips' || draft.audience === 'tag') && (
            <Banner tone="warning">{t.notGray}</Banner>
          )}
          {replaces && <Banner tone="info">{proposals.replaces(replaces)}</Banner>}
          {former && !bench.gray && !isGray(bench.rollout) && <Banner tone="warning">{t.replacesGray}</Banner>}
          {formerIps && formerIps !== newIps && (
            <Facts facts={[[t.ips, <SafeText key="ips">{`${formerIps} → ${newIps || t.empty}`}</SafeText>]]} />
          )}
          {!gray && grayReleases.length > 0 && !isGray(bench.rollout) && <Banner tone="info">{t.grayStays}</Banner>}
          {content.trim() === '' && <Banner tone="warning">{t.blank}</Banner>}
          {gray && Object.keys(draft.attributes).length > 0 && <Banner tone="warning">{t.grayHasNoAttributes}</Banner>}
          {!gray && <AttributeChanges before={bench.attributes} after={draft.attributes} />}
        </>
      }
      fields={<AudienceFields bench={bench} draft={{ ...draft, audience }} procedure={procedure} />}
      onDone={(answer) => props.onPublished({ version: answer?.version, isGray: Boolean(gray) })}
      onHandedOver={props.onHandedOver}
      onClose={bench.closeDialog}
    />
  );
}

function AudienceFields({ bench, draft, procedure }: Pick<Props, 'bench' | 'draft'> & { procedure: Procedure }) {
  const t = useMessages(messages);
  const proposals = useMessages(proposalMessages);
  const { audience, ips, tag } = draft;
  const [isOfGray, onChange] = [Boolean(bench.gray), bench.editing.change];
  const { must, asProposal } = procedure;
  const offersGray = !must.rollout && !asProposal;
  const offered = { all: !must.rollout, steps: true, ips: offersGray, tag: offersGray };
  const choices = choicesOf(t.audiences).filter(({ value }) => offered[value]);
  return (
    <>
      <Segmented
        label={t.audience}
        choices={choices}
        value={audience}
        disabled={isOfGray}
        onChange={(next) => onChange({ audience: next })}
      />
      {audience === 'ips' && (
        <TextField
          label={t.ips}
          mono
          placeholder="10.0.0.7, 10.0.0.8"
          value={ips}
          onChange={(next) => onChange({ ips: next })}
        />
      )}
      {audience === 'tag' && (
        <TextField
          label={t.tag}
          mono
          placeholder="canary"
          disabled={isOfGray}
          value={tag}
          onChange={(next) => onChange({ tag: next })}
        />
      )}
      {bench.requirements?.mayPropose && !isOfGray && (
        <Checkbox
          label={proposals.asProposal}
          value={asProposal}
          disabled={must.review || Boolean(bench.needs)}
          onChange={(next) => onChange({ asProposal: next })}
        />
      )}
    </>
  );
}
