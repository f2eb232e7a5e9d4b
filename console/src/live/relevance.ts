// Which events concern a query: for its option `live`.
import type { Schema } from '@/api/client';

type Relevance = (event: Schema['Event']) => boolean;

export function inNamespace(namespace: string): Relevance {
  return ({ subject }) => 'namespace' in subject && subject.namespace === namespace;
}

export function ofService({ namespace, group, name }: Schema['Name']): Relevance {
  return ({ subject }) => {
    if (subject.type === 'member' || subject.type === 'configuration' || subject.namespace !== namespace) return false;
    return subject.type === 'namespace' || (subject.group === group && subject.name === name);
  };
}

/** A network may have any instance. */
export function atAddress(ip: string): Relevance {
  return ({ subject }) => subject.type === 'instance' && (subject.ip === ip || ip.includes('/'));
}

export const ofMembers: Relevance = ({ subject }) => subject.type === 'member';
