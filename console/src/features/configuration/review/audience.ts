// Which listeners a change reaches, and what becomes of a rollout. Each way to write asks here.

interface Listener {
  ip: string;
  tag?: string | null;
}

/** The clients of a gray release: those with its tag, or else those at its addresses. */
interface Audience {
  tag?: string | null;
  ips: string[];
}

/** What a change is about: gray releases, the content for everybody, or both. */
export interface Concerned {
  gray?: Audience[];
  formal?: boolean;
  /** It takes all gray releases along. */
  removal?: boolean;
  inSteps?: boolean;
  asProposal?: boolean;
}

/** What a change means for a rollout under way. */
export function fateOfRollout({ gray, inSteps, asProposal }: Concerned): 'ends' | 'endsOnApproval' | 'blocks' {
  if (gray || inSteps) return 'blocks';
  return asProposal ? 'endsOnApproval' : 'ends';
}

/** The gray releases that are still there when a change takes effect. That of a rollout never is, and has none beside it. */
export function staying<T>({ removal }: Concerned, present: T[], isRollingOut: boolean): T[] {
  return removal || isRollingOut ? [] : present;
}

/** A release by addresses counts before one by tag, and that before the content for everybody. */
export function isReached({ ip, tag }: Listener, { gray = [], formal }: Concerned, present: Audience[]): boolean {
  const others = present.filter((release) => !gray.some((own) => (own.tag ?? '') === (release.tag ?? '')));
  const hasAddress = (releases: Audience[]) => releases.some((release) => !release.tag && release.ips.includes(ip));
  const hasTag = (releases: Audience[]) => releases.some((release) => release.tag && release.tag === tag);
  if (hasAddress(gray) || hasAddress(others)) return hasAddress(gray);
  if (hasTag(gray) || hasTag(others)) return hasTag(gray);
  return Boolean(formal);
}
