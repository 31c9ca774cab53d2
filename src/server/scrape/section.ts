// `scrape_configs`, `scrape_config_files`, their defaults in `global`, and what becomes of external labels.
// Jobs count only with --scrape=on.
import * as z from 'zod';
import { flag, list } from '../../documents/yaml/index.ts';
import type { Labels } from '../../model/index.ts';
import { globalAt, parseGlobal } from '../../rules/settings/index.ts';
import {
  inheritedKeys,
  jobShape,
  scrapeFileKeys,
  type ScrapeSettings,
  scrapingAt,
} from '../../scrape/settings/index.ts';
import type { FileSection } from '../common/feature.ts';

const intervalsShape = z.object(inheritedKeys).pick({ scrape_interval: true, scrape_timeout: true });

export interface ScrapingSettings extends ScrapeSettings {
  /** Clients also ask a node that does not scrape for these. Undefined if the file has no valid ones. */
  readonly intervals: z.output<typeof intervalsShape> | undefined;
  readonly externalLabels: Labels['pairs'];
  /** Whether scraped series get them. Undefined: as the cluster has chosen (label-choice.ts). */
  readonly storesExternalLabels: boolean | undefined;
}

const top = { scrape_configs: list(jobShape), ...scrapeFileKeys };
const timbala = { store_external_labels: flag.optional() };

export const scrapeSection: FileSection<ScrapingSettings> = {
  keys: { top, global: inheritedKeys, timbala },
  read({ file, path, files, isScraping, own, ignore }) {
    if (!isScraping) ignore(Object.keys(top));
    return {
      ...(isScraping ? scrapingAt(file, path, files) : { jobs: [], idle: [], unusable: [] }),
      intervals: intervalsShape.safeParse(file.valueAt(['global'])).data,
      externalLabels: parseGlobal(globalAt(file, files.variable), path).externalLabels.pairs,
      storesExternalLabels: own('store_external_labels', timbala.store_external_labels),
    };
  },
  check: async () => undefined,
  guards: (settings) => [
    {
      entry: 'scrape_configs',
      isGiven: Boolean(settings?.jobs.length),
      whenGone: 'this node scrapes nothing',
      problem: { lost: 'a job in scrape_configs, or --scrape=on', besides: ', and start the node with --scrape=on' },
    },
  ],
};
