// Settings for the translation of OTLP to series, with the defaults of the section `otlp` in Prometheus's
// configuration.

export const translationStrategies = [
  'UnderscoreEscapingWithSuffixes',
  'UnderscoreEscapingWithoutSuffixes',
  'NoUTF8EscapingWithSuffixes',
  'NoTranslation',
] as const;

/**
 * Escaping replaces characters that classic names can't contain with underscores. Suffixes add the unit and the type to
 * names of metrics.
 */
export type TranslationStrategy = (typeof translationStrategies)[number];

export interface OtlpSettings {
  readonly translationStrategy: TranslationStrategy;
  /** Attributes of resources that become labels of every series, and not only of `target_info`. */
  readonly promotedAttributes: readonly string[];
  /** If defined, all attributes of resources are promoted, except these. */
  readonly unpromotedAttributes?: readonly string[] | undefined;
  /** Whether series get the name, version, schema URL and attributes of their scope as labels. */
  readonly promotesScope?: boolean;
  /** Whether histograms with explicit bounds become native histograms with custom buckets. */
  readonly convertsHistograms?: boolean;
  /** Whether an escaped label name that begins with one underscore goes without the prefix `key`. */
  readonly omitsKeyPrefix?: boolean;
  /** Whether underscores in a row become one in an escaped label name. */
  readonly collapsesUnderscores?: boolean;
  /** Whether `target_info` also has the attributes that `job` and `instance` are made from. */
  readonly keepsIdentifyingAttributes: boolean;
  /** Whether a resource without an id gets an `instance` from its other attributes. Prometheus gives it none. */
  readonly derivesInstance: boolean;
}

export const usualOtlpSettings: OtlpSettings = {
  translationStrategy: 'UnderscoreEscapingWithSuffixes',
  promotedAttributes: [],
  keepsIdentifyingAttributes: false,
  derivesInstance: true,
};

export const escapesNames = (strategy: TranslationStrategy): boolean => strategy.startsWith('Underscore');
