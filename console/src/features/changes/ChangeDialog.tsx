// One change of the history, with the diff of each file.
import { Download, Undo2 } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useDownload } from '@/api/download';
import { useApi } from '@/api/query';
import { type Name, NO_VERSION, type Release, useVersion } from '@/features/configuration/data';
import { attributesOf } from '@/features/configuration/draft/attributes';
import { DiffView } from '@/features/configuration/editor/DiffView';
import { messages } from '@/features/configuration/messages';
import { AttributeChanges } from '@/features/configuration/review/AttributeChanges';
import { useMessages } from '@/i18n/messages';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { ActionError, Loaded } from '@/ui/states';
import { Time } from '@/ui/Time';
import { FileList } from './FileList';
import { changedFiles, isSeveral } from './files';
import { changeMessages } from './messages';
import { UndoDialog } from './UndoDialog';

export function ChangeDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const query = useApi(call('GET', 'change', { query: { id } }), { live: false });
  const download = useDownload();
  const [isUndoing, setUndoing] = useState(false);
  const change = query.data;
  const save = () => download.start(call('GET', 'changes/export', { query: { id } }), `change-${id}`, 'json');
  const footer = change && (
    <>
      <Button icon={Download} pending={download.pending} onPress={save}>
        {t.save}
      </Button>
      <Button icon={Undo2} needs={!change.mayUndo && t.allFiles} onPress={() => setUndoing(true)}>
        {isSeveral(change) ? t.undoAll : t.undo}
      </Button>
    </>
  );
  return (
    <Dialog
      title={<SafeText limit={60}>{t.numbered(change?.id ?? id)}</SafeText>}
      namespace={change?.namespace}
      size="full"
      footer={footer}
      onClose={onClose}
    >
      <ActionError error={download.error} />
      <Loaded query={query}>
        {(found) => (
          <>
            <div className="file-names">
              <strong>
                <SafeText>{found.note}</SafeText>
              </strong>
              <p className="muted">
                <SafeText limit={300}>
                  {[found.author ?? words.anonymous, found.approver && t.approvedBy(found.approver)]
                    .filter(Boolean)
                    .join(' · ')}
                </SafeText>{' '}
                · <Time value={found.time} exact />
              </p>
            </div>
            <FileList
              namesSingle
              files={changedFiles(found)}
              hidden={found.hiddenFiles}
              badges={(file) => file.change !== 'changed' && <Tag>{words.changes[file.change]}</Tag>}
            >
              {(file) => <FileDiff file={file} />}
            </FileList>
          </>
        )}
      </Loaded>
      {change && isUndoing && <UndoDialog change={change} onDone={onClose} onClose={() => setUndoing(false)} />}
    </Dialog>
  );
}

function FileDiff({ file }: { file: Name & Schema['ChangedFile'] }) {
  const words = useMessages(messages);
  const name = nameOf(file);
  const before = useVersion(name, file.baseVersion);
  const after = useVersion(name, file.change === 'removed' ? NO_VERSION : file.version);
  const side = ({ version, content, type }: Release) => ({
    label: version === NO_VERSION ? words.nothing : words.version(version),
    content,
    format: type,
  });
  const view = (left: Release, right: Release) => (
    <>
      {file.change === 'changed' && (
        <AttributeChanges before={attributesOf(left, 'text')} after={attributesOf(right, 'text')} />
      )}
      <DiffView name={name} format={right.type ?? left.type ?? 'text'} before={side(left)} after={side(right)} />
    </>
  );
  return <Loaded query={before}>{(left) => <Loaded query={after}>{(right) => view(left, right)}</Loaded>}</Loaded>;
}
