import { expect, test } from 'vitest';
import { planOf, portRanges, secondsOf, typedPlan } from './plan';

test('a plan comes back from its fields', () => {
  const plan = { steps: ['1', '10%'], wait: '2m', healthPath: '/up', healthPort: 81, checkUrl: '', timed: true };
  expect(planOf(typedPlan(plan))).toEqual(plan);
});

test('blanks and a Chinese keyboard make no difference', () => {
  const typed = { ...typedPlan(undefined), steps: '１，10 %、50％', wait: ' 30 s' };
  expect(planOf(typed)).toMatchObject({ steps: ['1', '10%', '50%'], wait: '30s' });
});

test.each(['0', '65536', 'http', '8e1'])('the port %s gives no plan', (healthPort) => {
  expect(planOf({ ...typedPlan(undefined), healthPort })).toBeUndefined();
});

test('each port is named', () => {
  expect(portRanges([80, 8080, 8081, 8082, 9000])).toBe('80,8080-8082,9000');
});

test('durations become seconds', () => {
  expect(['1500ms', '2m', '1d'].map(secondsOf)).toEqual([1.5, 120, 86_400]);
});
