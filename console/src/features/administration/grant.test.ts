import { expect, test } from 'vitest';
import type { Schema } from '@/api/client';
import { type Grant, planGrant } from './grant';

const READ_DEV: Grant = { roles: ['shop'], namespace: 'dev', action: 'r' };

function role(name: string, ...resources: string[]): Schema['Role'] {
  const permissions = resources.map((resource) => ({ role: name, resource, action: 'r' as const }));
  return { name, builtIn: false, users: [], tokens: [], permissions };
}

test('a role that allows exactly the namespace is taken again', () => {
  expect(planGrant(READ_DEV, [role('dev-read', 'dev:*:*')])).toEqual({
    roles: ['shop', 'dev-read'],
    namespaceRole: 'dev-read',
  });
});

test('a role of that name that allows something else is neither given nor widened', () => {
  for (const other of [role('dev-read', 'dev:*:*', 'production:*:*'), role('dev-read')]) {
    const plan = planGrant(READ_DEV, [other]);
    expect(plan.roles).toEqual(['shop', 'dev-read-2']);
    expect(plan.permission).toEqual({ role: 'dev-read-2', resource: 'dev:*:*', action: 'r' });
  }
});

test('a new role has the name of its namespace, and its permission the id', () => {
  expect(planGrant(READ_DEV, [], '生产, EU').permission).toEqual({
    role: '生产-EU-read',
    resource: 'dev:*:*',
    action: 'r',
  });
});
