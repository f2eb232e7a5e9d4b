// The state that the header, the tabs and the dialogs of a configuration share.

import { useEffect, useEffectEvent, useState } from 'react';
import { keyIn } from '@/app/url-state';
import { useProposals } from '@/features/proposals/proposal';
import { rolloutOf, useRollouts } from '@/features/rollouts/rollout';
import { type Publication, useListenerCounts } from './Delivery';
import {
  FORMATS,
  formatOf,
  type Name,
  NO_RELEASE,
  NO_VERSION,
  type Release,
  tagOf,
  useConfiguration,
  useGrayRelease,
  useNeedsWrite,
  useRequirements,
} from './data';
import { attributesOf } from './draft/attributes';
import type { DraftFields } from './draft/storage';
import { hasChanges, useDraft } from './draft/use-draft';
import { useMerge } from './draft/use-merge';
import type { EditorMemory } from './editor/CodeEditor';
import { useConfigurationParams } from './url';

export type Workbench = ReturnType<typeof useWorkbench>;

/** `name` and `gray` must not change. With `gray`, the content of that gray release is shown and edited. */
export function useWorkbench(name: Name, gray: string | undefined) {
  const [params, setParams] = useConfigurationParams();
  const query = useConfiguration(name);
  const grayQuery = useGrayRelease(name, gray);
  const configuration = query.data;
  const shown = gray ? grayQuery.data : configuration;
  const release: Release | undefined = shown === null ? NO_RELEASE : shown;
  const editing = useDraft({ ...name, gray }, release);
  const [dialog, setDialog] = useState<'review' | 'discard' | 'clone' | 'remove'>();
  const [own, setPublication] = useState<Publication>();
  // Once somebody has published again, the listeners no longer tell about the own publication.
  const isReplaced = own?.version && configuration && BigInt(configuration.version) > BigInt(own.version);
  const publication = isReplaced ? undefined : own;
  const closeDialog = () => setDialog(undefined);
  const needs = useNeedsWrite(name.namespace, configuration?.may);
  const newFormat = keyIn(params.create, FORMATS);
  const attributes = attributesOf(configuration, newFormat ?? formatOf(name.name) ?? 'text');
  const merge = useMerge(name, attributes.type, editing, release, closeDialog);
  const [editorMemory] = useState<EditorMemory>({});
  const requirements = useRequirements(name).data;
  const rollouts = useRollouts(name.namespace);
  const mayDraft = !needs || (requirements?.mayPropose && !gray);
  const canEdit = Boolean(release && mayDraft && !configuration?.encrypted && !editing.waiting && !(gray && !shown));

  const begin = (fields?: Partial<DraftFields>) => {
    if (!release || !canEdit) return;
    const tag = gray && tagOf(gray);
    const audience: Partial<DraftFields> = tag
      ? { audience: 'tag', tag }
      : { audience: 'ips', ips: grayQuery.data?.ips.join(', ') };
    if (!editing.draft) editing.begin(release, gray ? audience : fields);
    else if (fields) editing.change(fields);
    setPublication(undefined);
    if (params.tab) setParams({ tab: undefined }, 'push');
  };
  const beginNew = useEffectEvent(begin);
  const isNew = Boolean(newFormat) && release?.version === NO_VERSION && canEdit;
  useEffect(() => {
    if (isNew) beginNew();
  }, [isNew]);

  return {
    name,
    gray,
    query,
    grayQuery,
    configuration,
    release,
    attributes,
    format: editing.draft?.attributes.type ?? attributes.type,
    needs,
    needsToPropose: !requirements?.mayPropose && needs,
    canEdit,
    requirements,
    proposals: useProposals(name),
    rollouts,
    rollout: rolloutOf(name, rollouts.data),
    editing,
    editorMemory,
    merge,
    listeners: useListenerCounts(name, publication),
    publication,
    setPublication,
    dialog,
    setDialog,
    closeDialog,
    begin,
    review: () => editing.flush() && setDialog('review'),
    askToDiscard: () => (hasChanges(editing.flush()) || editing.waiting ? setDialog('discard') : editing.discard()),
  };
}
