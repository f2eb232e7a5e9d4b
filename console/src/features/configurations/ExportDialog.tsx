// Saves configurations as a zip file.
import { Download } from 'lucide-react';
import { call, type QueryOf } from '@/api/client';
import { useDownload } from '@/api/download';
import { usePagedList } from '@/api/paged-list';
import { FORMATS, type Name } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { CopyAsCurl } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { ActionError, Banner } from '@/ui/states';
import { messages } from './messages';
import { NamedList } from './NamedList';

/** Each is a parameter of the query, of which a node takes 256. */
const MOST_CHOSEN = 200;

interface Props {
  namespace: string;
  /** Those of the list. They count when none is chosen. */
  filters: QueryOf<'configurations'>;
  chosen: Name[];
  onClose: () => void;
}

export function ExportDialog({ namespace, filters, chosen, onClose }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const download = useDownload(onClose);
  const { text, group, application, tag, type } = filters;
  const named = Object.entries({
    [t.nameFilter]: text,
    [common.group]: group,
    [t.application]: application,
    [t.tag]: tag,
    [t.format]: type && FORMATS[type],
  }).filter(([, value]) => value);
  const query =
    chosen.length > 0
      ? { namespace, item: chosen.map(({ group, name }) => `${group}/${name}`) }
      : { namespace, text, group, application, tag, type };
  const request = call('GET', 'configurations/export', { query });
  const ready = chosen.length <= MOST_CHOSEN;
  const secrets = usePagedList(call('GET', 'secrets', { query: { namespace } }));
  const mayHaveSecrets = secrets.data?.some(
    (version) =>
      version.usedBy.length > 0 &&
      (chosen.length === 0 || chosen.some((one) => one.group === version.group && one.name === version.name)),
  );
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
        <>
          <p>{named.length > 0 ? t.exportFiltered : t.exportAll}</p>
          {named.length > 0 && (
            <Facts facts={named.map(([label, value]) => [label, <SafeText key={label}>{value}</SafeText>])} />
          )}
        </>
      )}
      {ready ? <p className="muted">{t.exportText}</p> : <Banner tone="warning">{t.exportTooMany(MOST_CHOSEN)}</Banner>}
      {mayHaveSecrets && <Banner tone="warning">{t.exportLacksSecrets}</Banner>}
      <ActionError error={download.error} />
    </Dialog>
  );
}
