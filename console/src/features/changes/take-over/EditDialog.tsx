// Edits the merged content of one file before the set is submitted.
import { useState } from 'react';
import { CodeEditor, type EditorMemory } from '@/features/configuration/editor/CodeEditor';
import { SyntaxState, useSyntaxCheck } from '@/features/configuration/editor/syntax';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { changeMessages } from '../messages';
import type { PlannedFile } from './plan';
import { useGuardedClose } from './use-guarded-close';

const CHECK_PAUSE_MS = 400;

interface Props {
  file: PlannedFile;
  onDone: (content: string) => void;
  onClose: () => void;
}

export function EditDialog({ file, onDone, onClose }: Props) {
  const [t, common] = [useMessages(changeMessages), useMessages(commonMessages)];
  const [content, setContent] = useState(file.content ?? '');
  const [memory] = useState<EditorMemory>({});
  const format = file.merged.saved.type;
  const check = useSyntaxCheck(file, { format, stored: format }, content, CHECK_PAUSE_MS);
  const guard = useGuardedClose(content !== file.content, onClose);
  const footer = (
    <>
      <SyntaxState check={check} />
      <span className="grow" />
      <Button onPress={guard.close}>{common.cancel}</Button>
      <Button type="submit" variant="primary">
        {t.keep}
      </Button>
    </>
  );
  const submit = () => {
    onDone(content);
    onClose();
  };
  return (
    <Dialog
      title={<SafeText>{file.name}</SafeText>}
      namespace={file.namespace}
      size="full"
      footer={footer}
      onSubmit={submit}
      onClose={guard.close}
    >
      <div className="code-frame fill">
        <CodeEditor
          ref={null}
          content={content}
          generation={0}
          format={format}
          readOnly={false}
          mistake={undefined}
          line={1}
          memory={memory}
          onEdit={(read) => setContent(read())}
          onPath={() => undefined}
        />
      </div>
      {guard.question}
    </Dialog>
  );
}
