// The web interface of a node in a real browser: pages that fail the test when a script throws, when the content policy blocks
// something, when a connection to a running node fails, or when anything is asked of another machine.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import { findChromium } from '../support/browser.ts';
import { repositoryRoot } from '../support/servers.ts';

const screenshotDirectory = join(repositoryRoot, 'build', 'screenshots');

/** Undefined where there is no Chromium. */
export async function openBrowser(): Promise<Browser | undefined> {
  const executablePath = findChromium();
  if (executablePath === undefined) return undefined;
  // Root, as which containers run, has no sandbox; and no name leads out of this machine.
  return chromium.launch({
    executablePath,
    // People's browsers keep the pages of their history, which Playwright would prevent.
    ignoreDefaultArgs: ['--disable-back-forward-cache'],
    args: ['--no-sandbox', '--host-resolver-rules=MAP * 127.0.0.1'],
  });
}

export class WatchedPage {
  readonly page: Page;
  readonly #problems: string[] = [];
  #endedOrigin: string | undefined;

  private constructor(page: Page) {
    this.page = page;
    page.on('pageerror', (error) => this.#problems.push(`threw: ${error.stack ?? error.message}`));
    page.on('console', (message) => {
      const text = message.text();
      const { url } = message.location();
      // A query that the node refuses, or a node that a test has ended, is shown to the person; the browser logs it as well.
      if (message.type() !== 'error' || /status of [45]\d\d/.test(text)) return;
      if (this.#endedOrigin && url.startsWith(`${this.#endedOrigin}/`) && text.includes('net::ERR_')) return;
      this.#problems.push(`${text} (${url})`);
    });
    page.on('request', (request) => {
      const { hostname, protocol } = new URL(request.url());
      if (protocol.startsWith('http') && hostname !== '127.0.0.1') this.#problems.push(`asked ${request.url()}`);
    });
  }

  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<WatchedPage> {
    const context = await browser.newContext({ locale: 'en-US', viewport: { width: 1280, height: 800 }, ...options });
    context.setDefaultTimeout(45_000);
    const watched = new WatchedPage(await context.newPage());
    await watched.page.goto(url);
    return watched;
  }

  /** From now on, connections to this node may fail. The browser's error depends on how far a request had come when the node ended. */
  expectOutageOf(nodeUrl: string): void {
    this.#endedOrigin = new URL(nodeUrl).origin;
  }

  /** Types into the first editor, in place of what is there; for each key the time until the next picture. */
  typingMs(text: string): Promise<number[]> {
    return this.page.evaluate(async (typed) => {
      const element = document.querySelector<HTMLElement>('.cm-content');
      element?.focus();
      document.execCommand('selectAll');
      const times: number[] = [];
      for (const letter of typed) {
        const startedMs = performance.now();
        document.execCommand('insertText', false, letter);
        await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
        times.push(performance.now() - startedMs);
      }
      return times;
    }, text);
  }

  /** The file that a button saves. */
  async save(button: string): Promise<{ readonly name: string; readonly text: string }> {
    const clicked = this.page.getByRole('button', { name: button, exact: true }).click();
    const [file] = await Promise.all([this.page.waitForEvent('download'), clicked]);
    return { name: file.suggestedFilename(), text: readFileSync(await file.path(), 'utf8') };
  }

  /** The text of that file. */
  async download(button: string): Promise<string> {
    return (await this.save(button)).text;
  }

  async takeScreenshot(name: string, of: Page | Locator = this.page): Promise<void> {
    mkdirSync(screenshotDirectory, { recursive: true });
    await of.screenshot({ path: join(screenshotDirectory, `${name}.png`) });
  }

  /** As it looks on a wide screen and on a phone, light and dark. `part` is shown whole, however long it is. */
  async takeScreenshots(name: string, part?: Locator): Promise<void> {
    for (const width of [360, 1280]) {
      await this.page.setViewportSize({ width, height: 800 });
      for (const colorScheme of ['dark', 'light'] as const) {
        await this.page.emulateMedia({ colorScheme });
        await this.takeScreenshot(`${name}-${colorScheme}-${width}`, part);
      }
      const drawnPx = await this.page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(drawnPx <= width, `${name} is ${drawnPx} px wide on a screen of ${width} px`);
    }
  }

  async close(): Promise<void> {
    await this.page.context().close();
    assert.deepEqual(this.#problems, []);
  }
}
