// In the dialog of a change: the rules that hold, their override, and the choice of a proposal.
import { proposalMessages } from '@/features/proposals/messages';
import { ruleMessages } from '@/features/rules/messages';
import { usePatternLabel } from '@/features/rules/pattern';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { Checkbox, TextField } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { MOST_PROPOSALS, type ProposalChoice, type Rules } from './use-rules';
import '../configuration.css';

/** With `mayPass`, only a node knows whether the rules let the change pass, as for the undo of a set. */
export function RuleFields({ rules, mayPass }: { rules: Rules; mayPass?: boolean }) {
  const t = useMessages(ruleMessages);
  const { mayAdminister } = useSession();
  const label = usePatternLabel();
  const { asks, patterns, override, setOverride } = rules;
  const holds = asks.review || asks.rollout;
  const isOverridden = override !== undefined;
  const demand = t.demands[asks.review ? (asks.rollout ? 'both' : 'review') : 'rollout'];
  const named = patterns.map(label).join(', ');
  const text = mayPass ? t.mayRefuse(named) : t.asks(named, demand);
  return (
    <>
      {(holds || isOverridden || (rules.isPartial && mayAdminister)) && (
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
          <SafeText>{holds ? text : t.mayHold}</SafeText>
          {!mayPass && asks.rollout && rules.enforcesPlan && ` ${t.planIsEnforced}`}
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

export function ProposalField({ choice, count }: { choice: ProposalChoice; count: number }) {
  const t = useMessages(proposalMessages);
  if (!choice.isOffered) return null;
  return (
    <>
      <Checkbox label={t.asProposal} value={choice.asProposal} onChange={choice.setWish} />
      {choice.asProposal && count > 1 && <p className="muted">{t.eachOwn}</p>}
      {choice.asProposal && count > MOST_PROPOSALS && <Banner tone="warning">{t.tooMany(MOST_PROPOSALS)}</Banner>}
    </>
  );
}
