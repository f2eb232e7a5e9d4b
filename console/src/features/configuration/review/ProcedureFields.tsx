// In a review: the rules that hold, their override, and the plan of a rollout.
import { PlanFields, PlanPreview } from '@/features/rollouts/PlanFields';
import { ruleMessages } from '@/features/rules/messages';
import { usePatternLabel } from '@/features/rules/pattern';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { Checkbox, TextField } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import type { Procedure } from './use-procedure';

export function ProcedureFields({ procedure }: { procedure: Procedure }) {
  const t = useMessages(ruleMessages);
  const { mayAdminister } = useSession();
  const label = usePatternLabel();
  const { asks, requirements, override, setOverride } = procedure;
  const isOverridden = override !== undefined;
  const demand = t.demands[asks.review ? (asks.rollout ? 'both' : 'review') : 'rollout'];
  return (
    <>
      {procedure.inSteps && (
        <>
          <PlanFields value={procedure.plan} onChange={procedure.setPlan} />
          <PlanPreview preview={procedure.preview} />
        </>
      )}
      {(asks.review || asks.rollout || isOverridden) && (
        <Banner
          tone={isOverridden ? 'warning' : 'info'}
          action={
            mayAdminister && (
              <div className="row banner-actions">
                <Checkbox label={t.override} value={isOverridden} onChange={(on) => setOverride(on ? '' : undefined)} />
              </div>
            )
          }
        >
          <SafeText>{t.asks(requirements?.patterns.map(label).join(', ') ?? '', demand)}</SafeText>
          {asks.rollout && requirements?.enforcePlan && ` ${t.planIsEnforced}`}
        </Banner>
      )}
      {isOverridden && (
        <TextField
          label={t.overrideReason}
          hint={t.overrideHint}
          maxLength={200}
          value={override}
          onChange={setOverride}
          autoFocus
        />
      )}
    </>
  );
}
