// The roles that a dialog gives to an account. Permissions belong to roles, so access to a namespace needs one.
import type { Schema } from '@/api/client';

export interface Grant {
  roles: string[];
  /** Empty for none. */
  namespace: string;
  action: 'r' | 'rw';
}

export interface GrantPlan {
  /** All roles of the account. */
  roles: string[];
  /** The role that gives access to the namespace. */
  namespaceRole?: string;
  /** Must be added first, to make that role. */
  permission?: Schema['Permission'];
}

/** Leaves room for the ending within the 50 characters of a role's name. */
const STEM_LENGTH = 40;

export function grantOf(roles: string[]): Grant {
  return { roles, namespace: '', action: 'r' };
}

/** A present role is taken only if it allows exactly this, and a new one never has the name of another. */
export function planGrant(
  { roles, namespace, action }: Grant,
  present: readonly Schema['Role'][],
  namespaceName = namespace,
): GrantPlan {
  if (!namespace) return { roles };
  const resource = `${namespace}:*:*`;
  const words =
    namespaceName
      .replace(/^ROLE_/i, '')
      .match(/[\p{L}\p{N}_.-]+/gu)
      ?.join('-') ?? namespace;
  const stem = `${[...words].slice(0, STEM_LENGTH).join('')}-${action === 'r' ? 'read' : 'write'}`;
  for (let number = 1; ; number++) {
    const role = number === 1 ? stem : `${stem}-${number}`;
    const permissions = present.find((each) => each.name === role)?.permissions;
    const plan = { roles: [...new Set([...roles, role])], namespaceRole: role };
    if (!permissions) return { ...plan, permission: { role, resource, action } };
    if (permissions.length === 1 && permissions[0]?.resource === resource && permissions[0].action === action)
      return plan;
  }
}
