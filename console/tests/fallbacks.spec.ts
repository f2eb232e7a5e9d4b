// Borrowed instances on the page of a service.
import { expect, test } from './harness/fixtures';
import { rowsOf } from './harness/locators';
import { expectOnlyText, hostile } from './hostile';

test('a name without a service shows what it borrows, until it has an instance @long', async ({
  page,
  user,
  cluster,
  namespace,
  connect,
}) => {
  const source = `${namespace}-dev`;
  const name = hostile('name', 60);
  const provider = await connect({ namespace: source });
  await provider.register(name, { ip: '10.0.41.1', port: 80, metadata: { note: hostile('note', 60) } });
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  const query = { namespace, service: name };
  await cluster.api('PUT', 'fallback', { query, body: { sources: [{ namespace: source }] } });

  const pageOfSource = { path: `/service?${new URLSearchParams({ namespace: source, name })}` };
  await user.open(pageOfSource);
  await expect(page.getByText('Its instances are lent now')).toContainText(`${namespace}/*/`);
  await expectOnlyText(page, 'name');

  await user.open({ path: `/service?${new URLSearchParams({ namespace, name })}` });
  await expect(rowsOf(page, 'Borrowed instances')).toHaveText([new RegExp(`^10.0.41.1:80.*${source}`)]);
  await expect(page.getByText(`sends calls to ${source} while`)).toBeVisible();
  await expectOnlyText(page, 'name');
  await user.checkAccessibility();
  await (await connect()).register(name, { ip: '10.0.41.2', port: 80 });
  await expect(page.getByText('Nothing is borrowed now')).toBeVisible();
  await user.open(pageOfSource);
  await expect(page.getByText('It stands by for')).toBeVisible();

  const question = new URLSearchParams({ namespace: source, name, tab: 'who-can', kind: 'naming', action: 'r' });
  await user.open({ path: `/administration?${question}` });
  await expect(page.getByText('These fallback rules have a source here')).toContainText(`${namespace}/*/`);
  await cluster.api('DELETE', 'fallback', { query });
});
