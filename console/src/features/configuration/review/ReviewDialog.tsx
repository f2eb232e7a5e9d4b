// The last look before a content reaches clients: namespace, diff, syntax, listeners and a note.

import { type ReactNode, useState } from 'react';
import { useAction } from '@/api/action';
import { type ApiCall, hasStatus } from '@/api/client';
import { PlanFields, PlanPreview } from '@/features/rollouts/PlanFields';
import { useRollouts } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { useProductionName } from '@/session/namespace';
import { shorten, visible } from '@/text/visible';
import { Button } from '@/ui/Button';
import { CopyAsCurl } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { detailOf, useRisks } from '@/ui/risks';
import { SafeText } from '@/ui/SafeText';
import { ActionError, Banner } from '@/ui/states';
import { type Format, type Name, NO_VERSION } from '../data';
import { type DiffSide, DiffView } from '../editor/DiffView';
import { type SyntaxCheck, SyntaxState, useSyntaxCheck } from '../editor/syntax';
import { ManagedNotice } from '../Managed';
import { messages } from '../messages';
import type { Concerned } from './audience';
import { DeliveryWarnings } from './DeliveryWarnings';
import { Reach } from './Reach';
import { RolloutNotice } from './RolloutNotice';
import { RuleFields } from './RuleFields';
import type { Procedure } from './use-procedure';
import '../configuration.css';

interface Props<T> {
  title: string;
  name: Name;
  format: Format;
  /** By default the content for everybody. */
  concerned?: Concerned;
  before: DiffSide;
  after: DiffSide;
  note: [string, (note: string) => void];
  /** None while the input is incomplete. */
  request: ApiCall<T> | undefined;
  verify: () => Promise<boolean>;
  confirm: string;
  cancel?: string;
  /** The reviewed version is no longer the published one. Nothing is sent until the user has taken the action. */
  outdated: { text: string; action: string; onAction: () => void } | undefined;
  /** Above the diff. */
  notices?: ReactNode;
  /** The notices list the keys already. */
  foldsKeys?: boolean;
  /** Before the note. */
  fields?: ReactNode;
  /** Gets no answer if only `verify` has found the change. */
  onDone: (answer: T | undefined) => void;
  /** May send a proposal or a rollout in place of `request`. */
  procedure?: Procedure;
  /** After that, in place of `onDone`. By default the dialog closes. */
  onHandedOver?: () => void;
  onClose: () => void;
}

export function ReviewDialog<T>(props: Props<T>) {
  const submission = props.procedure?.submission(props, props.onHandedOver ?? props.onClose);
  return submission ? <Review {...props} {...submission} /> : <Review {...props} />;
}

function Review<T>(props: Props<T>) {
  const { name, format, before, after, onClose } = props;
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const action = useAction();
  const check = useSyntaxCheck(name, { format, stored: before.format ?? format }, after.content);
  const foreseen = check.data?.risks?.map(({ allow }) => allow);
  const risks = useRisks([detailOf(action.error)], foreseen);
  const request = props.request && risks.allowing(props.request);
  const mistake = !check.pending && check.data?.error;
  const isRefused = Boolean(mistake && check.data?.refuses);
  // The event of the own publication can come before its answer.
  const outdated = action.pending ? undefined : props.outdated;
  const isChecking = useRollouts(name.namespace).isLoading || check.pending;
  const ready = outdated !== undefined || (request !== undefined && !isChecking && !isRefused && !risks.blocks);
  const submit = async () => {
    if (outdated) {
      action.reset();
      outdated.onAction();
    } else if (ready && request && !action.pending) {
      const answers = await action.run([request], props.verify);
      if (answers) props.onDone(answers[0]);
    }
  };
  const production = useProductionName(name.namespace);
  const verb = mistake && !isRefused && !props.procedure?.asProposal ? t.publishAnyway : props.confirm;
  const placed = [t.publish, t.publishGray].includes(verb) ? t.toProduction : common.inProduction;
  const confirm = production ? placed(verb, visible(shorten(production, 40))) : verb;
  const footer = (
    <>
      <CopyAsCurl calls={request ? [request] : []} />
      <span className="grow" />
      <Button onPress={onClose}>{props.cancel ?? common.cancel}</Button>
      <Button
        type="submit"
        variant={mistake && !outdated ? 'danger' : 'primary'}
        disabled={!ready}
        pending={action.pending}
      >
        {outdated?.action ?? confirm}
      </Button>
    </>
  );
  return (
    <Dialog
      title={<SafeText>{props.title}</SafeText>}
      namespace={name.namespace}
      size="full"
      footer={footer}
      onSubmit={submit}
      onClose={onClose}
    >
      <Consequences {...props} check={check} />
      {isRefused && <Banner tone="bad">{t.refusesMistakes}</Banner>}
      <DeliveryWarnings check={check} />
      {outdated ? (
        <Banner tone="warning">
          <SafeText>{outdated.text}</SafeText>
        </Banner>
      ) : (
        props.notices
      )}
      <DiffView name={name} before={before} after={after} format={format} foldsKeys={props.foldsKeys} />
      <div className="review-fields">
        {props.fields}
        <TextField
          label={t.note}
          placeholder={t.notePlaceholder}
          maxLength={1_000}
          value={props.note[0]}
          onChange={props.note[1]}
          autoFocus
        />
      </div>
      {props.procedure && <ProcedureFields procedure={props.procedure} />}
      <ActionError error={outdated && hasStatus(action.error, 409) ? null : action.error} />
      {!isRefused && risks.field}
    </Dialog>
  );
}

function Consequences<T>({ name, format, after, procedure, check, ...props }: Props<T> & { check: SyntaxCheck }) {
  const common = useMessages(commonMessages);
  const way = procedure && { inSteps: procedure.inSteps, asProposal: procedure.asProposal };
  const concerned = { ...(props.concerned ?? { formal: true }), ...way };
  return (
    <>
      <div className="review-summary" role="status">
        <span>
          <span className="muted">{common.group}</span> <SafeText mono>{name.group}</SafeText>
        </span>
        <SyntaxState check={check} />
        <Reach name={name} concerned={concerned} />
      </div>
      <RolloutNotice name={name} concerned={concerned} after={{ content: after.content, format }} />
      {concerned.formal && <ManagedNotice name={name} />}
    </>
  );
}

function ProcedureFields({ procedure }: { procedure: Procedure }) {
  return (
    <>
      {procedure.inSteps && (
        <>
          <PlanFields value={procedure.plan} onChange={procedure.setPlan} />
          <PlanPreview preview={procedure.preview} />
        </>
      )}
      <RuleFields rules={procedure.rules} />
    </>
  );
}

/** Holds what a review shows still, so that nobody confirms what they have not seen. `version` tells two states apart. */
export function useSeen<T>(current: T, version: (value: T) => string) {
  const t = useMessages(messages);
  const [seen, setSeen] = useState(current);
  const outdated =
    version(seen) === version(current)
      ? undefined
      : { text: t.changedMeanwhile, action: t.reviewAgain, onAction: () => setSeen(current) };
  return [seen, outdated] as const;
}

export function usePublishedLabel(): (version: string) => string {
  const t = useMessages(messages);
  return (version) => (version === NO_VERSION ? t.notPublished : t.published(version));
}
