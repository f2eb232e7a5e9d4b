// Downloads a backup. A restore needs the command line, because it begins with an empty cluster.
import { Download } from 'lucide-react';
import { useState } from 'react';
import { call } from '@/api/client';
import { useDownload } from '@/api/download';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { CopyAsCurl, Snippet } from '@/ui/copy';
import { Checkbox } from '@/ui/fields';
import { Banner, ErrorNotice } from '@/ui/states';
import { useNeedsAdministrator } from './accounts';
import { messages } from './messages';

export function BackupTab() {
  const t = useMessages(messages);
  const [withUsers, setWithUsers] = useState(true);
  const [wantsHashes, setWantsHashes] = useState(true);
  const withHashes = withUsers && wantsHashes;
  const download = useDownload();
  const request = call('GET', 'backup', { query: { withUsers, withHashes } });
  return (
    <div className="backup">
      <section className="card stack">
        <h2>{t.backupTitle}</h2>
        <p className="muted">{t.backupText}</p>
        <div className="field">
          <Checkbox label={t.withUsers} value={withUsers} onChange={setWithUsers} />
          <Checkbox label={t.withHashes} value={withHashes} onChange={setWantsHashes} disabled={!withUsers} />
        </div>
        {!withHashes && <Banner tone="warning">{t.withoutHashes}</Banner>}
        <ErrorNotice error={download.error} />
        <div className="row">
          <Button
            variant="primary"
            icon={Download}
            needs={useNeedsAdministrator()}
            pending={download.pending}
            onPress={() => download.start(request, 'rollcall', 'jsonl')}
          >
            {t.download}
          </Button>
          <CopyAsCurl calls={[request]} />
        </div>
      </section>
      <section className="card stack">
        <h2>{t.restoreTitle}</h2>
        <p className="muted">{t.restoreText}</p>
        <Snippet title={t.restoreCommand}>rollcall restore rollcall.jsonl</Snippet>
        <Snippet title={t.backupCommand}>rollcall backup rollcall.jsonl</Snippet>
      </section>
    </div>
  );
}
