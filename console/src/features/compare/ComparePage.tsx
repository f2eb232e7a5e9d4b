// Compares two namespaces, or two configurations.
import { useSearch } from '@tanstack/react-router';
import { ArrowLeftRight, CircleCheck, GitCompareArrows } from 'lucide-react';
import { lazy, Suspense, useState } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { useNamespaceChoices } from '@/session/namespace-choices';
import { Button } from '@/ui/Button';
import { FilterField } from '@/ui/FilterField';
import { SelectField } from '@/ui/fields';
import { Page } from '@/ui/Page';
import { Empty } from '@/ui/states';
import { DifferenceTable, type TakeOver } from './DifferenceTable';
import { messages } from './messages';
import './compare.css';

// It brings the editor's code.
const TakeOverDialog = lazy(async () => ({ default: (await import('./TakeOverDialog')).TakeOverDialog }));

export function ComparePage() {
  const t = useMessages(messages);
  const params = useSearch({ from: '/compare' });
  const setParams = useSetParams<typeof params>();
  const namespace = useNamespace();
  const [taking, setTaking] = useState<TakeOver>();
  const { otherNamespace, group, name } = params;
  const otherGroup = group || name ? params.otherGroup : undefined;
  const otherName = name && params.otherName;
  const query = { namespace, group, name, otherNamespace, otherGroup, otherName, matchItems: true };
  const enabled = Boolean((otherNamespace && otherNamespace !== namespace) || otherGroup || otherName);
  const list = usePagedList(call('GET', 'compare', { query }), {
    enabled,
    keepPrevious: false,
    live: (event) => event.kind === 'configuration',
  });
  const choices = useNamespaceChoices(otherNamespace);
  const swap = () =>
    setParams({
      namespace: otherNamespace ?? namespace,
      otherNamespace: namespace,
      ...(otherGroup && { group: otherGroup, otherGroup: group ?? DEFAULT_GROUP }),
      ...(otherName && { name: otherName, otherName: name }),
    });
  const field = (key: 'group' | 'name' | 'otherGroup' | 'otherName', label: string, placeholder: string) => (
    <FilterField
      label={label}
      placeholder={placeholder}
      value={params[key]}
      onChange={(value) => setParams({ [key]: value })}
    />
  );
  return (
    <Page title={t.title} namespace={namespace}>
      <div className="compare-sides">
        <div>
          <SelectField
            label={t.left}
            choices={choices}
            value={namespace}
            onChange={(next) => setParams({ namespace: next })}
          />
          {field('group', t.leftGroup, name ? DEFAULT_GROUP : t.allGroups)}
          {field('name', t.leftName, t.allNames)}
        </div>
        <Button icon={ArrowLeftRight} label={t.swap} variant="quiet" disabled={!enabled} onPress={swap} />
        <div>
          <SelectField
            label={t.right}
            choices={[{ value: '', label: t.choose }, ...choices]}
            value={otherNamespace ?? ''}
            onChange={(next) => setParams({ otherNamespace: next })}
          />
          {(group || name) && field('otherGroup', t.rightGroup, t.sameGroup)}
          {name && field('otherName', t.rightName, t.sameName)}
        </div>
      </div>
      {enabled ? (
        <DifferenceTable
          list={list}
          onTakeOver={setTaking}
          empty={
            <Empty icon={CircleCheck} title={t.same}>
              {t.sameText}
            </Empty>
          }
        />
      ) : (
        <Empty icon={GitCompareArrows} title={t.start}>
          {t.startText}
        </Empty>
      )}
      <Suspense>{taking && <TakeOverDialog {...taking} onClose={() => setTaking(undefined)} />}</Suspense>
    </Page>
  );
}
