// All keys of the configuration file, from the zod schemas with which a node reads it, each with the table of the reference that must
// describe it.
import * as z from 'zod';
import { section } from '../../src/documents/yaml/index.ts';
import { forwardShape, remoteWriteShape } from '../../src/forward/settings/index.ts';
import { limitKeys, limitsSection } from '../../src/limits/parse.ts';
import { relabelStep } from '../../src/relabel/index.ts';
import { alertingSection } from '../../src/rules/settings/alerting.ts';
import { inheritedKeys, jobShape } from '../../src/scrape/settings/job-shape.ts';
import { webFileShape } from '../../src/access/web-config.ts';
import { ignoredSections } from '../../src/server/config-files/section-names.ts';
import { placeKeys } from '../../src/server/common/object-places.ts';
import { keysAt } from '../../src/server/config-files/file-sections.ts';
import { sections } from '../../src/server/sections.ts';
import { clientKeys, discoveries, logInKeys } from '../../src/targets/index.ts';

type Keys = Readonly<Record<string, z.core.$ZodType>>;

/** Keys of Prometheus that a node ignores. An editor must not mark them. */
const ignored = (...names: string[]): Keys => Object.fromEntries(names.map((name) => [name, z.unknown().optional()]));

const timbalaKeys = keysAt(sections, 'timbala');

export const fileShape = section({
  global: section(keysAt(sections, 'global')).optional(),
  ...keysAt(sections, 'top'),
  timbala: section(timbalaKeys).optional(),
  ...ignored(...ignoredSections),
});

/** The schemas that a value passes one after the other, without defaults and transformations. */
export function stagesOf(schema: z.core.$ZodType): z.core.$ZodType[] {
  if (schema instanceof z.ZodPipe) return [...stagesOf(schema.in), ...stagesOf(schema.out)];
  if (schema instanceof z.ZodTransform) return [];
  const { innerType } = (schema as z.ZodOptional).def;
  return innerType ? stagesOf(innerType) : [schema];
}

/** The schema of the items of a list, or of the values of a map. */
export function entryOf(schema: z.core.$ZodType): z.core.$ZodType | undefined {
  const [first] = stagesOf(schema);
  if (first instanceof z.ZodArray) return first.element;
  return first instanceof z.ZodMap || first instanceof z.ZodRecord ? first.valueType : undefined;
}

/** Those of a section, or of each entry of a list or a map. */
export function keysOf(schema: z.core.$ZodType): Keys {
  const [first] = stagesOf(schema);
  const entry = entryOf(schema);
  if (entry) return keysOf(entry);
  return first instanceof z.ZodObject ? first.shape : {};
}

/** Alertmanagers have their own `static_configs`. */
const { static_configs: _fixed, ...found } = discoveries;

/** Under which heading the reference has which keys. Other keys are in the table of the key above them, as `tls_config.ca_file`. */
const tables: readonly (readonly [heading: string, keys: Keys])[] = [
  ['Sections', fileShape.shape],
  ['global', keysOf(fileShape.shape.global)],
  ['Defaults for jobs', inheritedKeys],
  ['scrape_configs', jobShape.shape],
  ['Service discovery', discoveries],
  ['Service discovery', found],
  ['dns_sd_configs', keysOf(discoveries.dns_sd_configs)],
  ['kubernetes_sd_configs', keysOf(discoveries.kubernetes_sd_configs)],
  ['consul_sd_configs', keysOf(discoveries.consul_sd_configs)],
  ['docker_sd_configs', keysOf(discoveries.docker_sd_configs)],
  ['ec2_sd_configs', keysOf(discoveries.ec2_sd_configs)],
  ['remote_write', remoteWriteShape.shape],
  ['timbala.forward', keysOf(forwardShape)],
  ['otlp', keysOf(keysAt(sections, 'top')['otlp'] ?? z.never())],
  ['alerting', alertingSection.shape],
  ['An Alertmanager', keysOf(alertingSection.shape.alertmanagers)],
  ['timbala.backup', keysOf(timbalaKeys['backup'] ?? z.never())],
  ['timbala.bucket', keysOf(timbalaKeys['bucket'] ?? z.never())],
  ['Locations', placeKeys],
  ['timbala.limits', keysOf(limitsSection)],
  ['timbala.limits', limitKeys],
  ['Relabeling', relabelStep.shape],
  ['Client settings', clientKeys],
  ['OAuth 2', logInKeys],
];

export interface FileKey {
  readonly name: string;
  readonly schema: z.core.$ZodType;
  /** The heading of its table and its name there, such as `Client settings: tls_config.ca_file`. Keys that sections share have one row. */
  readonly row: string;
  readonly isRequired: boolean;
  readonly below: readonly FileKey[];
}

function keysBelow(parent: z.core.$ZodType, rowPrefix: string): FileKey[] {
  const keys = keysOf(parent);
  // Shared keys are spread into their sections, so they are the same objects there. The smallest group is the most specific one.
  const groups = tables
    .filter(([, group]) => Object.entries(group).every(([name, schema]) => keys[name] === schema))
    .sort(([, a], [, b]) => Object.keys(a).length - Object.keys(b).length);
  return Object.entries(keys).map(([name, schema]) => {
    const [heading] = groups.find(([, group]) => name in group) ?? [];
    const row = heading ? `${heading}: ${name}` : `${rowPrefix}${name}`;
    const isRequired = !z.safeParse(schema, undefined).success;
    return { name, schema, row, isRequired, below: keysBelow(schema, `${row}.`) };
  });
}

export const fileKeys: readonly FileKey[] = keysBelow(fileShape, '');

/** Those of the web configuration file. They have no reference with tables. */
export const webFileKeys: readonly FileKey[] = keysBelow(webFileShape, '');
