// What a problem or a note says, after the name of its service, configuration or node.
import type { ReactElement } from 'react';
import type { Schema } from '@/api/client';
import { DrainNote } from '@/features/sites/drain-notes';
import { useMessages } from '@/i18n/messages';
import { QualifiedName } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { overviewMessages } from './messages';

export function keyOf({ kind, code, subject, node, message }: Schema['Problem']): string {
  return JSON.stringify([kind, code, subject, node, message]);
}

export function ProblemText({ problem }: { problem: Schema['Problem'] }): ReactElement {
  const t = useMessages(overviewMessages);
  if (problem.code === 'namespaceDrained' && problem.until)
    return <DrainNote namespace={problem.message ?? ''} until={problem.until} />;
  const dropped =
    problem.code === 'droppedForSpace' && (problem.message === 'history' ? t.droppedHistory : t.droppedProposals);
  const finding = problem.code === 'clusterSecretWellKnown' ? t.wellKnownSecret : dropped || t.kinds[problem.kind];
  return (
    <>
      <strong>
        {problem.subject ? (
          <QualifiedName name={problem.subject} bare />
        ) : (
          problem.node && <SafeText mono>{problem.node}</SafeText>
        )}
      </strong>{' '}
      {problem.detail
        ? t.details[problem.detail]
        : (problem.unregistered ? t.unregistered : finding)(problem.count ?? 0)}
      {problem.message && !dropped && <SafeText>{` (${problem.message})`}</SafeText>}
    </>
  );
}
