// What a problem or a note says, after the name of its service, configuration or node.
import type { ReactElement } from 'react';
import type { Schema } from '@/api/client';
import { DrainNote } from '@/features/sites/drain-notes';
import { useMessages } from '@/i18n/messages';
import { QualifiedName } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { overviewMessages } from './messages';

export function keyOf({ kind, subject, node, message }: Schema['Problem']): string {
  return JSON.stringify([kind, subject, node, message]);
}

export function ProblemText({ problem }: { problem: Schema['Problem'] }): ReactElement {
  const t = useMessages(overviewMessages);
  if (problem.kind === 'readBySites' && problem.until)
    return <DrainNote namespace={problem.message ?? ''} until={problem.until} />;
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
        : (problem.unregistered ? t.unregistered : t.kinds[problem.kind])(problem.count ?? 0)}
      {problem.message && <SafeText>{` (${problem.message})`}</SafeText>}
    </>
  );
}
