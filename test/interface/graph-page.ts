// What the tests of long graphs share: the address of a graph, and what its legend and its plot show.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { eventually } from '../scrape/support.ts';

export const utcText = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 19).replace('T', ' ');

/** `settings`: further parameters of the panel, without `g0.`. */
export function graphPath(expr: string, range: string, settings: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries({ expr, range_input: range, ...settings });
  return `/query?${new URLSearchParams(pairs.map(([name, value]) => [`g0.${name}`, value]))}`;
}

export const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

/** Waits until the legend has these rows, in any order. A row has Last, Min, Mean, Max, the labels, and perhaps a remark. */
export function expectLegend(page: Page, ...rows: readonly RegExp[]): Promise<void> {
  return eventually(async () => {
    const texts = await page.locator('.legend li').allTextContents();
    const isRight = texts.length === rows.length && rows.every((row) => texts.some((text) => row.test(text)));
    assert.ok(isRight, `the legend has ${JSON.stringify(texts)}, and should have ${rows.join(', ')}`);
  });
}

/** Where something is drawn in the top third of the plot, apart from its grid: from left to right, in pixels of the page. */
export function highColumns(page: Page): Promise<number[]> {
  return page.locator('.graph-plot').evaluate((plot) => {
    const canvas = plot.querySelector('canvas');
    const over = plot.querySelector<HTMLElement>('.u-over');
    const context = canvas?.getContext('2d');
    if (!over || !context) return [];
    const { offsetLeft, offsetTop, clientWidth, clientHeight } = over;
    const { data } = context.getImageData(offsetLeft, offsetTop, clientWidth, clientHeight);
    const alphaAt = (x: number, share: number) => data[4 * (Math.round(share * clientHeight) * clientWidth + x) + 3];
    // A vertical line of the grid reaches the top of the plot, and a band does not.
    const isHigh = (x: number): boolean => !alphaAt(x, 0.02) && [0.2, 0.25, 0.3].every((share) => alphaAt(x, share));
    const { left } = over.getBoundingClientRect();
    return Array.from({ length: clientWidth }, (_, x) => x).flatMap((x) => (isHigh(x) ? left + x : []));
  });
}
