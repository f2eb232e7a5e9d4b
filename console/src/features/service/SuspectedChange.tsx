// A change after which instances have failed: its keys, its diff, and its undo.
import { Link } from '@tanstack/react-router';
import { Undo2 } from 'lucide-react';
import { useState } from 'react';
import { NO_VERSION, useConfiguration, useNeedsProposal, useVersion, useVersions } from '@/features/configuration/data';
import { ChangedKeys } from '@/features/configuration/keys/ChangedKeys';
import { messages } from '@/features/configuration/messages';
import { RollbackReview } from '@/features/configuration/review/RollbackReview';
import { whyMessages } from '@/features/instances/why-messages';
import { rolloutOf, useRollouts } from '@/features/rollouts/rollout';
import { language, useMessages } from '@/i18n/messages';
import { formatDuration } from '@/i18n/time';
import { Button } from '@/ui/Button';
import { nameOf, PlaceTag } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { toast } from '@/ui/toast';
import type { Suspect } from './suspects';

/** With `isCut`, further instances may have failed. */
export function SuspectedChange({ change, instances, seconds, others, isCut }: Suspect & { isCut: boolean }) {
  const [t, words] = [useMessages(whyMessages), useMessages(messages)];
  const name = nameOf(change);
  const [isUndoing, setUndoing] = useState(false);
  const current = useConfiguration(name).data;
  const needs = useNeedsProposal(name.namespace, current?.may);
  const versions = useVersions(name).data ?? [];
  const own = versions.find(({ version }) => version === change.version);
  // A change of attributes has a version too.
  const previous = own && versions.slice(versions.indexOf(own)).find(({ md5 }) => md5 !== own.md5);
  const after = useVersion(name, own?.version ?? NO_VERSION).data;
  const before = useVersion(name, previous?.md5 ? previous.version : NO_VERSION).data;
  const hasRollout = Boolean(rolloutOf(name, useRollouts(name.namespace).data));
  const isGrayNow = current?.gray.some(({ version }) => version === change.version);
  const search = change.gray
    ? { tab: hasRollout && !isGrayNow ? 'rollout' : 'gray' }
    : { tab: 'versions', version: own?.version, against: previous?.version };
  const isReplaced = own && current !== undefined && current?.md5 !== own.md5;
  const former = previous?.md5 ? before : undefined;
  const actions = (
    <div className="row banner-actions">
      <Link className="button small" to="/configuration" search={{ ...name, ...search }}>
        {t.showChange}
      </Link>
      {former && !isReplaced && !others && (
        <Button small icon={Undo2} needs={needs} onPress={() => setUndoing(true)}>
          {words.undo}
        </Button>
      )}
    </div>
  );
  const what = change.gray ? t.grayOf(name.name) : t.versionOf(change.version, name.name);
  if (others)
    return (
      <Banner tone="info" action={actions}>
        <SafeText>{t.fetchedByOthers(others.application, what)}</SafeText> <PlaceTag name={name} />
      </Banner>
    );
  return (
    <Banner tone={isReplaced ? 'info' : 'warning'} action={actions}>
      <strong>
        <SafeText>{t.failedAfter(instances, isCut, formatDuration(seconds, language.use()), what)}</SafeText>
      </strong>{' '}
      <PlaceTag name={name} /> {isReplaced && t.isReplaced}
      {own && (
        <p>
          <SafeText limit={300}>{[own.author ?? words.anonymous, own.note].filter(Boolean).join(' · ')}</SafeText> ·{' '}
          <Time value={own.time} />
        </p>
      )}
      {before && after?.type && (previous || own?.change === 'created') && (
        <ChangedKeys
          linksKeys
          name={name}
          before={{ ...before, format: before.type ?? after.type }}
          after={{ ...after, format: after.type }}
        />
      )}
      {isUndoing && current && former && (
        <RollbackReview
          name={name}
          format={current.type}
          current={current}
          former={former}
          isPrevious={previous === versions[1]}
          mayWrite={current.may.write}
          onDone={({ version }) => {
            setUndoing(false);
            toast(version ? words.isPublished(version) : words.isPublishedUnnumbered);
          }}
          onClose={() => setUndoing(false)}
        />
      )}
    </Banner>
  );
}
