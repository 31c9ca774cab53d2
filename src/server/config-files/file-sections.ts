// The sections of the configuration file, as this folder is handed them. It knows no feature, but reads a few of their settings.
import type * as z from 'zod';
import type { RuleFileText } from '../../rules/index.ts';
import type { FileSection, Guard } from '../common/feature.ts';

export interface KnownSettings {
  readonly backup: unknown;
  readonly forward: { readonly entries: readonly { readonly name: string }[]; readonly ignored: readonly string[] };
  readonly limits: string | undefined;
  readonly rules: {
    readonly global: string | undefined;
    readonly ruleFiles: readonly RuleFileText[] | undefined;
    readonly rulePatterns: readonly string[];
  };
}

export type FileSections<Settings = KnownSettings> = { readonly [Name in keyof Settings]: FileSection<Settings[Name]> };

export const eachSection = <Settings>(sections: FileSections<Settings>) =>
  Object.entries(sections) as [keyof Settings, FileSection<unknown>][];

export const keysAt = <Settings>(
  sections: FileSections<Settings>,
  place: keyof FileSection<unknown>['keys'],
): z.ZodRawShape => Object.fromEntries(eachSection(sections).flatMap(([, { keys }]) => Object.entries(keys[place])));

export const guardsOf = <Settings>(sections: FileSections<Settings>, settings: Partial<Settings>): Guard[] =>
  eachSection(sections).flatMap(([name, { guards }]) => guards(settings[name]));
