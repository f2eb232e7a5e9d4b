// Saves configurations as a zip file.
import { Download } from 'lucide-react';
import { call } from '@/api/client';
import { useDownload } from '@/api/download';
import type { Name } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { CopyAsCurl } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner, ErrorNotice } from '@/ui/states';
import { messages } from './messages';
import { NamedList } from './NamedList';

/** Each is a parameter of the query, of which a node takes 256. */
const MOST_CHOSEN = 200;

interface Props {
  namespace: string;
  /** The filter by name. It counts when none is chosen. */
  text: string | undefined;
  chosen: Name[];
  onClose: () => void;
}

export function ExportDialog({ namespace, text, chosen, onClose }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const download = useDownload(onClose);
  const query =
    chosen.length > 0 ? { namespace, item: chosen.map(({ group, name }) => `${group}/${name}`) } : { namespace, text };
  const request = call('GET', 'configurations/export', { query });
  const ready = chosen.length <= MOST_CHOSEN;
  const footer = (
    <>
      <CopyAsCurl calls={ready ? [request] : []} />
      <span className="grow" />
      <Button onPress={onClose}>{common.cancel}</Button>
      <Button type="submit" variant="primary" icon={Download} disabled={!ready} pending={download.pending} autoFocus>
        {t.export}
      </Button>
    </>
  );
  return (
    <Dialog
      title={t.exportTitle}
      namespace={namespace}
      footer={footer}
      onSubmit={() => download.start(request, `configurations-${namespace}`, 'zip')}
      onClose={onClose}
    >
      {chosen.length > 0 ? (
        <NamedList names={chosen} />
      ) : (
        <SafeText>{text ? t.exportFiltered(text) : t.exportAll}</SafeText>
      )}
      {ready ? <p className="muted">{t.exportText}</p> : <Banner tone="warning">{t.exportTooMany(MOST_CHOSEN)}</Banner>}
      <ErrorNotice error={download.error} />
    </Dialog>
  );
}
