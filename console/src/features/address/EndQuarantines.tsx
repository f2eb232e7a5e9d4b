// Ends all quarantines at an address, also those of instances that are gone. Other overrides stay.

import { ShieldOff } from 'lucide-react';
import { useState } from 'react';
import { call } from '@/api/client';
import { fetchAll, usePagedList, useWholeList } from '@/api/paged-list';
import { EndEffect } from '@/features/overrides/EndEffect';
import { overrideMessages } from '@/features/overrides/messages';
import { useOverrideText } from '@/features/overrides/override';
import { keyOf, type Override } from '@/features/overrides/override-key';
import { useMessages } from '@/i18n/messages';
import { atAddress } from '@/live/relevance';
import { useNeeds } from '@/session/session';
import { hostAndPort } from '@/text/address';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf, useShown } from '@/ui/shown';
import { addressMessages } from './messages';

const MOST_NAMED = 8;

const quarantinesAt = (ip: string) => call('GET', 'overrides', { query: { ip, kind: ['quarantine'] } });

export function EndQuarantines({ ip }: { ip: string }) {
  const t = useMessages(addressMessages);
  const needs = useNeeds();
  const list = usePagedList(quarantinesAt(ip), { live: atAddress(ip) });
  const [ending, setEnding] = useState<Override[]>();
  const whole = useWholeList(list, setEnding);
  return (
    <>
      {Boolean(list.data?.length) && (
        <Button icon={ShieldOff} needs={needs.operate()} pending={whole.pending} onPress={whole.start}>
          {t.endQuarantine}
        </Button>
      )}
      {ending && <EndDialog ip={ip} first={ending} onClose={() => setEnding(undefined)} />}
    </>
  );
}

function EndDialog({ ip, first, onClose }: { ip: string; first: Override[]; onClose: () => void }) {
  const t = useMessages(addressMessages);
  const words = useMessages(overrideMessages);
  const text = useOverrideText();
  const label = (each: Override) => `${each.name} · ${hostAndPort({ ip: each.ip ?? ip, port: keyOf(each).port })}`;
  const read = () => fetchAll(quarantinesAt(ip));
  const [all, shown] = useShown(first, {
    read: () => read().then((left) => (left.length > 0 ? left : undefined)),
    facts: (quarantines) => quarantines.map((each) => [label(each), text(each)]),
  });
  return (
    <ActionDialog
      title={t.endQuarantines(all.length)}
      namespace={all.map(({ namespace }) => namespace)}
      confirm={words.end}
      calls={all.map((each) => call('DELETE', 'overrides', { query: { ...keyOf(each), ...ifMatchOf(each) } }))}
      verify={async () => (await read()).length === 0}
      shown={shown}
      done={t.quarantineEnded}
      onClose={onClose}
    >
      <SafeText multiline limit={4_000}>
        {all
          .slice(0, MOST_NAMED)
          .map((each) => `${label(each)} · ${text(each)}`)
          .concat(all.length > MOST_NAMED ? `+${all.length - MOST_NAMED}` : [])
          .join('\n')}
      </SafeText>
      <EndEffect ending={all} query={{ ip }} />
    </ActionDialog>
  );
}
