// Takes a change back. After a conflict, it offers that for the other files.
import { useState } from 'react';
import { type ApiError, call, type Schema } from '@/api/client';
import { type Name, useVersions } from '@/features/configuration/data';
import { messages } from '@/features/configuration/messages';
import { RolloutNotice } from '@/features/configuration/review/RolloutNotice';
import { RuleFields } from '@/features/configuration/review/RuleFields';
import { useRules } from '@/features/configuration/review/use-rules';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';
import { nameKey, nameOf, QualifiedName } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Question } from '@/ui/shown';
import { toast } from '@/ui/toast';
import { changedFiles } from './files';
import { changeMessages } from './messages';

interface Props {
  change: Schema['Change'];
  onDone: () => void;
  onClose: () => void;
}

export function UndoDialog({ change, onDone, onClose }: Props) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const files = changedFiles(change);
  const [note, setNote] = useState('');
  const [unticked, setUnticked] = useState<string[]>([]);
  /** Those that a node has found changed since, as it names them. */
  const [overtaken, setOvertaken] = useState<string[]>([]);
  const isOvertaken = ({ namespace, group, name }: Name) => overtaken.includes(`${namespace}/${group}/${name}`);
  const stays = (file: Name) => isOvertaken(file) || unticked.includes(nameKey(file));
  const undone = files.filter((file) => !stays(file));
  const rules = useRules(undone);
  const except = files.filter(stays).map(({ group, name }) => ({ group, name }));
  const request = call('POST', 'change/undo', {
    query: { id: change.id, namespace: change.namespace },
    body: { except, note: note.trim() || undefined },
  });
  const recheck = async (_: boolean, refusal?: ApiError) => {
    if (refusal?.detail?.code !== 'filesChanged') return false;
    setOvertaken([...overtaken, ...refusal.detail.names]);
    return true;
  };
  const explain = ({ detail }: ApiError) =>
    detail && 'rule' in detail ? t.ruleRefuses(detail.rule, undone.length > 1) : undefined;
  const question = overtaken.length > 0 && (
    <Question key={overtaken.length} text={t.changedSince}>
      {files.filter(isOvertaken).map((file) => (
        <LastChange key={nameKey(file)} name={nameOf(file)} />
      ))}
      {undone.length > 0 && <p>{t.othersRemain}</p>}
    </Question>
  );
  const tick = (key: string, isOn: boolean) =>
    setUnticked(isOn ? unticked.filter((other) => other !== key) : [...unticked, key]);
  return (
    <ActionDialog
      danger
      title={t.undoTitle(change.id)}
      namespace={change.namespace}
      calls={undone.length > 0 ? rules.sendable([request]) : []}
      shown={{ recheck, question }}
      explain={explain}
      confirm={files.length === 1 ? t.undo : except.length > 0 ? t.undoSome(undone.length) : t.undoAll}
      onDone={([answer]) => {
        toast(answer?.id ? t.undone(answer.id) : t.undoneAlready);
        onDone();
      }}
      onClose={onClose}
    >
      <p>{t.undoText}</p>
      <ul className="undone-files" aria-label={t.files}>
        {files.map((file) => (
          <li key={nameKey(file)}>
            <label className="checkbox">
              <input
                type="checkbox"
                checked={!stays(file)}
                disabled={isOvertaken(file)}
                onChange={(event) => tick(nameKey(file), event.target.checked)}
              />
              <span>
                <QualifiedName name={file} />{' '}
                {!stays(file) && <span className="muted">{t.undoEffects[file.change]}</span>}
              </span>
            </label>
          </li>
        ))}
      </ul>
      {undone.length > 0 && <RolloutNotice name={undone} concerned={{ formal: true }} />}
      <TextField label={words.note} maxLength={1_000} value={note} onChange={setNote} />
      <RuleFields mayPass rules={rules} />
    </ActionDialog>
  );
}

function LastChange({ name }: { name: Name }) {
  const words = useMessages(messages);
  const last = useVersions(name).data?.[0];
  const parts = last ? [words.version(last.version), last.author ?? words.anonymous, last.note] : [];
  return (
    <p className="file-names">
      <strong>
        <QualifiedName name={name} />
      </strong>{' '}
      <SafeText limit={300}>{parts.filter(Boolean).join(' · ')}</SafeText>
    </p>
  );
}
