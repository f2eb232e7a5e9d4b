// Texts that a client may choose in order to harm the reader, and the check that they have stayed text.
import { expect, type Page } from '@playwright/test';

/** A formula, markup, a template and a bidi override, without the blanks that names must not have. */
export const HOSTILE = `=1+1<img/src=x/onerror=alert(1)>"'{service}$&\u202egpj`;

/** How the console shows it. */
export const SHOWN = HOSTILE.replace('\u202e', '‹U+202E›');

/** A hostile text that can be told from the others by its label, and is `length` long. */
export function hostile(label: string, length: number): string {
  return `${HOSTILE}${label}`.padEnd(length, 'W');
}

/** These labelled texts are on the page, nothing has become an element or can reorder text, and nothing is too wide. */
export async function expectOnlyText(page: Page, ...labels: string[]): Promise<void> {
  for (const label of labels) await expect(page.locator('body')).toContainText(SHOWN + label);
  const harm = await page.evaluate(() => ({
    images: document.querySelectorAll('img[src]').length,
    bidi: /\u202e/.test(document.title + document.body.textContent),
    tooWide: [...document.querySelectorAll('html, .page, .dialog-body')]
      .filter((box) => box.scrollWidth > box.clientWidth + 1)
      .map((box) => box.className),
  }));
  expect(harm, page.url().slice(0, 80)).toEqual({ images: 0, bidi: false, tooWide: [] });
}
