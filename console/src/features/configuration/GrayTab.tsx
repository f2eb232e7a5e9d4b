// The gray releases of a configuration, each with its differences from the content for everybody.

import { Link } from '@tanstack/react-router';
import { ArrowUpToLine, FlaskConical, Pencil, Undo2 } from 'lucide-react';
import { useState } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { shorten } from '@/text/visible';
import { Button } from '@/ui/Button';
import { SelectField } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Empty, Loaded } from '@/ui/states';
import { Time } from '@/ui/Time';
import { toast } from '@/ui/toast';
import { DeliveryBadge } from './Delivery';
import { grayId, NO_RELEASE, useListedGrayRelease } from './data';
import { DiffView } from './editor/DiffView';
import { messages } from './messages';
import { GrayReview } from './review/GrayReview';
import { usePublishedLabel } from './review/ReviewDialog';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

type Gray = Schema['GrayReleaseWithContent'];

export function useGrayTitle(): (release: Schema['GrayRelease']) => string {
  const t = useMessages(messages);
  return ({ tag, ips }) => t.grayFor(tag ? t.tagged(tag) : ips.join(', '));
}

export function GrayTab({ bench }: { bench: Workbench }) {
  const t = useMessages(messages);
  const [params, setParams] = useConfigurationParams();
  const grayTitle = useGrayTitle();
  const publishedLabel = usePublishedLabel();
  const { name, format, needs } = bench;
  const formal = bench.configuration ?? NO_RELEASE;
  const all = bench.configuration?.gray ?? [];
  const ids = all.map(({ tag }) => grayId(tag));
  const id = ids.find((each) => each === (params.release ?? bench.gray)) ?? ids[0];
  const query = useListedGrayRelease(
    name,
    all.find(({ tag }) => grayId(tag) === id),
  );
  const [ending, setEnding] = useState<{ action: 'promote' | 'withdraw'; gray: Gray }>();
  const ended = (version: string | undefined) => {
    bench.setPublication(ending?.action === 'promote' ? { version, isGray: false } : undefined);
    if (ending?.action === 'withdraw') toast(t.withdrawn);
    if (!bench.gray && all.length <= 1) setParams({ tab: undefined, release: undefined });
    setEnding(undefined);
  };
  const isRuled = Boolean(bench.requirements?.review || bench.requirements?.rollout);
  // An administrator can override the rule in the review.
  const { mayAdminister } = useSession();
  const none = (
    <Empty icon={FlaskConical} title={t.noGray}>
      {isRuled ? t.grayIsRuledOut : t.noGrayText}
      {(!isRuled || mayAdminister) && (
        <Button needs={needs} disabled={!needs && !bench.canEdit} onPress={() => bench.begin({ audience: 'ips' })}>
          {t.startGray}
        </Button>
      )}
    </Empty>
  );
  const details = (gray: Gray) => (
    <>
      <div className="page-header">
        <div className="page-heading">
          <h2>
            <SafeText limit={300}>{grayTitle(gray)}</SafeText>
          </h2>
          <div className="summary muted">
            <span>
              <SafeText limit={60}>{gray.author ?? t.anonymous}</SafeText> · <Time value={gray.time} />
            </span>
            {gray.note && <SafeText limit={200}>{gray.note}</SafeText>}
            {!bench.publication && <DeliveryBadge isGray listeners={bench.listeners} />}
          </div>
        </div>
        <div className="row">
          <Link className="button" to="/configuration" search={{ ...name, gray: id }}>
            <Pencil aria-hidden />
            {t.openGray}
          </Link>
          <Button icon={Undo2} needs={needs} onPress={() => setEnding({ action: 'withdraw', gray })}>
            {t.withdraw}
          </Button>
          <Button
            icon={ArrowUpToLine}
            variant="primary"
            needs={needs}
            onPress={() => setEnding({ action: 'promote', gray })}
          >
            {t.promote}
          </Button>
        </div>
      </div>
      <DiffView
        name={name}
        format={format}
        before={{ label: publishedLabel(formal.version), content: formal.content }}
        after={{ label: t.grayRelease, content: gray.content }}
      />
    </>
  );
  const choices = all.map((each) => ({ value: grayId(each.tag), label: shorten(grayTitle(each), 80) }));
  return (
    <>
      {id && all.length > 1 && (
        <SelectField
          inline
          label={t.grayRelease}
          choices={choices}
          value={id}
          onChange={(release) => setParams({ release })}
        />
      )}
      {id ? <Loaded query={query}>{(gray) => (gray ? details(gray) : none)}</Loaded> : none}
      {ending && (
        <GrayReview
          action={ending.action}
          name={name}
          format={format}
          formal={formal}
          gray={query.data?.tag === ending.gray.tag && query.data ? query.data : ending.gray}
          onDone={ended}
          onClose={() => setEnding(undefined)}
        />
      )}
    </>
  );
}
