// The draft of the open configuration. Each change is stored, so that it outlasts a reload and an ended session.

import { useEffect, useEffectEvent, useRef, useState } from 'react';
import { NO_RELEASE, NO_VERSION, type Release, useVersion } from '../data';
import { attributesOf } from './attributes';
import {
  type Draft,
  type DraftFields,
  type DraftName,
  openDraft,
  readDraft,
  removeDraft,
  type StoredDraft,
  storeDraft,
} from './storage';

/** A longer content is taken from the editor only after a pause in typing. */
const LONGEST_AT_ONCE = 100_000;
const PAUSE_MS = 600;
const NO_FIELDS: DraftFields = { attributes: {}, note: '', audience: 'all', ips: '', tag: '' };

export interface DraftState {
  draft: Draft | undefined;
  /** Changes when the content is replaced from outside the editor. */
  generation: number;
  /** False if the browser has no room for it. */
  isStored: boolean;
  /** A stored draft whose base is still being read, or cannot be. */
  waiting: { stored: StoredDraft; error: Error | null; retry: () => unknown } | undefined;
  begin(release: Release, fields?: Partial<DraftFields>): void;
  edited(read: () => string): void;
  /** Takes what was typed last. */
  flush(): Draft | undefined;
  change(fields: Partial<DraftFields>): void;
  /** Goes on with `content`, as an edit of `release`. */
  rebase(release: Release, content: string, fields?: Partial<DraftFields>): void;
  discard(): void;
}

export function hasChanges(draft: Draft | undefined): boolean {
  return draft !== undefined && (draft.content !== draft.base || Object.keys(draft.attributes).length > 0);
}

function baseOf(release: Release) {
  return {
    baseVersion: release.version,
    base: release.content,
    baseAttributes: release.type && attributesOf(release, release.type),
    baseIps: release.ips?.join(', '),
  };
}

/** Stores the draft of a configuration that does not exist yet, for its page. False if the browser has no room. */
export function storeFirstDraft(name: DraftName, content: string, fields: Partial<DraftFields>): boolean {
  return storeDraft(name, { ...NO_FIELDS, ...fields, ...baseOf(NO_RELEASE), content });
}

/** `name` must not change. `current` is what is published there, once it is known. */
export function useDraft(name: DraftName, current: Release | undefined): DraftState {
  const [stored, setStored] = useState(() => readDraft(name));
  const [state, setState] = useState<Pick<DraftState, 'draft' | 'isStored'>>({ draft: undefined, isStored: true });
  const [generation, setGeneration] = useState(0);
  const latest = useRef<Draft>(undefined);
  const typed = useRef<{ read: () => string; timer: ReturnType<typeof setTimeout> }>(undefined);

  function put(draft: Draft | undefined): void {
    clearTimeout(typed.current?.timer);
    typed.current = undefined;
    latest.current = draft;
    if (draft && hasChanges(draft)) setState({ draft, isStored: storeDraft(name, draft) });
    else {
      removeDraft(name);
      setState({ draft, isStored: true });
    }
  }
  function flush(): Draft | undefined {
    if (typed.current && latest.current) put({ ...latest.current, content: typed.current.read() });
    return latest.current;
  }
  function replace(draft: Draft | undefined): void {
    put(draft);
    setStored(undefined);
    setGeneration((number) => number + 1);
  }

  const known = stored?.base ?? (stored?.baseVersion === current?.version ? current?.content : undefined);
  const { namespace, group } = name;
  const former = useVersion(
    { namespace, group, name: name.name },
    stored && current && known === undefined ? stored.baseVersion : NO_VERSION,
  );
  const base = known ?? (former.data?.version === stored?.baseVersion ? former.data?.content : undefined);
  const reopen = useEffectEvent(replace);
  useEffect(() => {
    if (stored && base !== undefined) reopen(openDraft(stored, base));
  }, [stored, base]);

  const leave = useEffectEvent(flush);
  useEffect(() => {
    const listener = () => void leave();
    window.addEventListener('pagehide', listener);
    return () => {
      window.removeEventListener('pagehide', listener);
      listener();
    };
  }, []);

  return {
    ...state,
    generation,
    waiting: stored && { stored, error: former.error, retry: former.refetch },
    flush,
    begin: (release, fields) => replace({ ...NO_FIELDS, ...fields, ...baseOf(release), content: release.content }),
    edited(read) {
      clearTimeout(typed.current?.timer);
      typed.current = { read, timer: setTimeout(flush, PAUSE_MS) };
      if ((latest.current?.content.length ?? 0) <= LONGEST_AT_ONCE) flush();
    },
    change(fields) {
      const draft = flush();
      if (draft) put({ ...draft, ...fields });
    },
    rebase: (release, content, fields) =>
      latest.current && replace({ ...latest.current, ...fields, ...baseOf(release), content }),
    discard: () => replace(undefined),
  };
}
