// Compares the data of all nodes, once.
import { useQuery } from '@tanstack/react-query';
import { call, send } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { CopyAsCurl } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner, Loaded, MissingNodes } from '@/ui/states';
import { Table } from '@/ui/Table';
import { clusterMessages } from './messages';

const TONES = { agree: 'good', differ: 'bad', unknown: 'warning' } as const;
const CHECK = call('GET', 'agreement');

export function AgreementDialog({ onClose }: { onClose: () => void }) {
  const t = useMessages(clusterMessages);
  const common = useMessages(commonMessages);
  // The verdict of an earlier check must never pass for this one.
  const check = useQuery({
    queryKey: [CHECK.path],
    queryFn: () => send(CHECK),
    gcTime: 0,
    refetchOnWindowFocus: false,
  });
  const footer = (
    <>
      <CopyAsCurl calls={[CHECK]} />
      <span className="grow" />
      <Button pending={check.isFetching} onPress={check.refetch}>
        {t.checkAgain}
      </Button>
    </>
  );
  return (
    <Dialog
      title={t.checkAgreement}
      size={check.data?.differences.length ? 'wide' : 'normal'}
      footer={footer}
      onClose={onClose}
    >
      <p className="muted">{t.agreementHint}</p>
      <Loaded query={check}>
        {({ verdict, reason, nodes, differences, missing }) => (
          <>
            <Banner tone={TONES[verdict]}>
              <strong>{t.verdicts[verdict]}</strong> {verdict !== 'agree' && <SafeText>{reason}</SafeText>}
            </Banner>
            <MissingNodes missing={missing} />
            <Facts
              facts={nodes.map(({ address, ready, error }) => [
                address,
                <StateBadge key={address} tone={ready ? 'good' : 'warning'}>
                  <SafeText>{error ?? (ready ? t.answers : t.states.starting)}</SafeText>
                </StateBadge>,
              ])}
            />
            {differences.length > 0 && (
              <Table
                wrap
                label={t.verdicts.differ}
                rows={differences}
                rowKey={({ subject, origin }) => `${origin} ${subject}`}
                columns={[
                  {
                    header: t.subject,
                    cell: (row) => (
                      <>
                        <SafeText>{row.subject}</SafeText> {row.changing && <Tag>{t.changing}</Tag>}
                      </>
                    ),
                  },
                  { header: t.origin, width: 160, cell: (row) => <SafeText mono>{row.origin}</SafeText> },
                  {
                    header: `${common.node} · ${t.digests}`,
                    cell: (row) => (
                      <SafeText mono multiline>
                        {Object.entries(row.digests)
                          .map((pair) => pair.join(' '))
                          .join('\n')}
                      </SafeText>
                    ),
                  },
                ]}
              />
            )}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}
