// Ends the bridge. While Nacos may be needed, that takes a second consent.

import { useState } from 'react';
import { call } from '@/api/client';
import { queryClient } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { Checkbox } from '@/ui/fields';
import { Banner } from '@/ui/states';
import { toast } from '@/ui/toast';
import { messages } from './messages';

export function FinishDialog({ isReady, onClose }: { isReady: boolean; onClose: () => void }) {
  const t = useMessages(messages);
  const [insists, setInsists] = useState(false);
  const force = insists && !isReady;
  return (
    <ActionDialog
      title={t.finishTitle}
      calls={isReady || force ? [call('POST', 'bridge/finish', { query: { force } })] : []}
      confirm={t.finish}
      danger={!isReady}
      onDone={([result]) => {
        if (result?.skipped.length) toast(t.skipped(result.skipped.join('; ')), 'warning');
        else toast(t.finished);
        // The page then drops the bridge, and this dialog with it.
        queryClient.setQueriesData({ queryKey: ['bridge'] }, {});
      }}
      onClose={onClose}
    >
      <p>{t.finishText}</p>
      {!isReady && (
        <>
          <Banner tone="warning">{t.stillNeeded}</Banner>
          <Checkbox label={t.force} value={insists} onChange={setInsists} />
        </>
      )}
    </ActionDialog>
  );
}
