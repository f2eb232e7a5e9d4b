// What holds for every page: the node is silent, the session has ended, the cluster is impaired, the console is of another version.

import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { definePreference } from '@/i18n/preference';
import { ofMembers } from '@/live/relevance';
import { useSession } from '@/session/session';
import { askToSignIn } from '@/session/sign-in-request';
import { Button } from '@/ui/Button';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { OWN_BUILD } from './build';
import { shellMessages } from './messages';

const loginNotice = definePreference('loginNotice', ['shown', 'hidden'], 'shown');

export function Notices({ silentSince }: { silentSince: number | undefined }) {
  const t = useMessages(shellMessages);
  const common = useMessages(commonMessages);
  const session = useSession();
  const nodes = useApi(call('GET', 'nodes', { query: { limit: 1_000 } }), {
    enabled: session.may.read && !session.hasEnded,
    live: ofMembers,
    pollMs: 10_000,
  }).data?.items;
  const own = nodes?.find((node) => node.asked)?.report;
  const lacksLeader = own && own.storeRole !== 'off' && !nodes?.some((node) => node.leader);
  const warnsOfLogins = loginNotice.use() === 'shown' && session.mode !== 'on';
  const button = (label: string, onPress: () => void) => (
    <Button small onPress={onPress}>
      {label}
    </Button>
  );
  return (
    <div className="notices">
      {silentSince !== undefined && (
        <Banner tone="bad">
          {t.silent} <Time value={silentSince} exact />
        </Banner>
      )}
      {session.hasEnded && (
        <Banner tone="warning" action={button(common.signIn, askToSignIn)}>
          {t.sessionEnded}
        </Banner>
      )}
      {OWN_BUILD && session.consoleBuild && session.consoleBuild !== OWN_BUILD && (
        <Banner tone="info" action={button(t.reload, () => location.reload())}>
          {t.newVersion}
        </Banner>
      )}
      {session.caller?.provider && session.caller.roles.length === 0 && <Banner tone="warning">{t.noRole}</Banner>}
      {own?.unconfirmed && (
        <Banner tone="bad">
          {own.unconfirmed.hidesSilent ? t.unconfirmedHiding : t.unconfirmed}{' '}
          {own.unconfirmed.unheard.length > 0 && <SafeText>{t.unheard(own.unconfirmed.unheard)}</SafeText>}
        </Banner>
      )}
      {own?.minority && !own.unconfirmed && <Banner tone="bad">{t.minority}</Banner>}
      {lacksLeader && <Banner tone="warning">{t.noLeader}</Banner>}
      {warnsOfLogins && (
        <Banner tone="neutral" action={button(t.dismiss, () => loginNotice.set('hidden'))}>
          {t.noLogins}
        </Banner>
      )}
    </div>
  );
}
