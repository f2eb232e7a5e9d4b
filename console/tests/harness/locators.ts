// The parts of the console that many tests use, found as a screen reader finds them.
import type { Locator, Page } from '@playwright/test';
import type { User } from './user';

export function sideLink(page: Page, name: string): Locator {
  return page.getByRole('navigation').getByRole('link', { name, exact: true });
}

/** The rows of a table that are drawn, without its head. */
export function rowsOf(page: Page | Locator, table: string): Locator {
  return page.getByRole('table', { name: table, exact: true }).locator('tbody tr[data-index]');
}

/** Two clicks: the shortcut, and Enter. */
export async function searchFor(user: User, text: string): Promise<void> {
  await user.press('Control+k');
  await user.type(text, user.page.getByRole('combobox', { name: 'Search' }));
  await user.press('Enter');
}
