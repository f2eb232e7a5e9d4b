// Who may read or write one thing.
import { ShieldQuestion } from 'lucide-react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { keyIn } from '@/app/url-state';
import { LendingRules } from '@/features/fallbacks/rules';
import { useMessages } from '@/i18n/messages';
import { useNamespace } from '@/session/namespace';
import { useSession } from '@/session/session';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, Segmented } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { NamespaceTag } from '@/ui/NamespaceTag';
import { SafeText } from '@/ui/SafeText';
import { Banner, Empty } from '@/ui/states';
import { PROVIDERS, useTokens, useUsers } from './accounts';
import { messages } from './messages';
import { RoleTags } from './RoleTags';
import { useAdministrationParams } from './url';

export function WhoCanTab() {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [params, setParams] = useAdministrationParams();
  const namespace = useNamespace();
  const { mode } = useSession();
  const kind = keyIn(params.kind, t.subjects) ?? 'config';
  const action = keyIn(params.action, t.verbs) ?? 'w';
  const isNamed = kind !== 'cluster' && kind !== 'users';
  const name = params.name?.trim();
  const group = params.group?.trim() || 'DEFAULT_GROUP';
  const resource = isNamed ? `${namespace}:${group}:${kind}/${name}` : kind;
  const enabled = !isNamed || Boolean(name);
  const list = usePagedList(call('GET', 'who-can', { query: { resource, action } }), { enabled, live: false });
  const accounts = { user: useUsers().data, token: useTokens().data };
  return (
    <>
      <div className="toolbar who-can-question">
        <Segmented
          inline
          label={t.access}
          choices={choicesOf(t.verbs)}
          value={action}
          onChange={(next) => setParams({ action: next })}
        />
        <Segmented
          inline
          label={t.kind}
          choices={choicesOf(t.subjects)}
          value={kind}
          onChange={(next) => setParams({ kind: next })}
        />
        {isNamed && (
          <>
            <FilterField label={common.name} value={params.name} onChange={(next) => setParams({ name: next })} />
            <FilterField
              label={common.group}
              placeholder="DEFAULT_GROUP"
              value={params.group}
              onChange={(group) => setParams({ group })}
            />
            <NamespaceTag namespace={namespace} />
          </>
        )}
      </div>
      {mode !== 'on' && isNamed && kind !== 'secret' && <Banner tone="warning">{t.openCluster}</Banner>}
      {kind === 'naming' && action === 'r' && <LendingRules namespace={namespace} group={group} />}
      {enabled ? (
        <ListTable
          label={t.tabs['who-can']}
          list={list}
          rowKey={(row) => `${row.kind} ${row.name}`}
          empty={<Empty title={t.nobodyCan} />}
          columns={[
            {
              header: common.name,
              cell: (row) => (
                <span className="row-name">
                  <SafeText>{row.name}</SafeText>
                </span>
              ),
            },
            {
              header: t.kind,
              width: 140,
              cell: (row) => t.accountKinds[row.kind] + (row.provider ? ` · ${PROVIDERS[row.provider]}` : ''),
            },
            {
              header: t.roles,
              wrap: true,
              secondary: true,
              cell: (row) => {
                const account = accounts[row.kind]?.find((each) => each.name === row.name);
                return account && <RoleTags {...account} />;
              },
            },
          ]}
        />
      ) : (
        <Empty icon={ShieldQuestion} title={t.askName} />
      )}
    </>
  );
}
