// The section `otlp`, with the keys and defaults of Prometheus, and `timbala.derive_otlp_instance`.
import * as z from 'zod';
import { filledText, flag, list, section } from '../../documents/yaml/index.ts';
import { type OtlpSettings, translationStrategies, usualOtlpSettings } from '../../wire/index.ts';
import type { FileSection } from '../common/feature.ts';

const attributes = list(filledText.transform((name) => name.trim()));

const otlpShape = section({
  translation_strategy: z
    .enum(translationStrategies, `expected ${translationStrategies.join(', ')}`)
    .default(usualOtlpSettings.translationStrategy),
  promote_resource_attributes: attributes,
  promote_all_resource_attributes: flag.default(false),
  ignore_resource_attributes: attributes,
  keep_identifying_resource_attributes: flag.default(false),
  promote_scope_metadata: flag.default(false),
  convert_histograms_to_nhcb: flag.default(false),
  label_name_underscore_sanitization: flag.default(true),
  label_name_preserve_multiple_underscores: flag.default(true),
});

const timbala = { derive_otlp_instance: flag.default(usualOtlpSettings.derivesInstance) };

export const otlpSection: FileSection<OtlpSettings> = {
  keys: { top: { otlp: otlpShape.optional() }, global: {}, timbala },
  read({ file, own }) {
    const given = file.parse(otlpShape, ['otlp']);
    const { promote_all_resource_attributes: promotesAll, ignore_resource_attributes: ignored } = given;
    if (promotesAll && given.promote_resource_attributes.length > 0)
      throw file.mistake(['otlp', 'promote_resource_attributes'], 'remove this, or promote_all_resource_attributes');
    if (!promotesAll && ignored.length > 0)
      throw file.mistake(['otlp', 'ignore_resource_attributes'], 'it needs promote_all_resource_attributes: true');
    return {
      translationStrategy: given.translation_strategy,
      promotedAttributes: given.promote_resource_attributes,
      unpromotedAttributes: promotesAll ? ignored : undefined,
      keepsIdentifyingAttributes: given.keep_identifying_resource_attributes,
      promotesScope: given.promote_scope_metadata,
      convertsHistograms: given.convert_histograms_to_nhcb,
      omitsKeyPrefix: !given.label_name_underscore_sanitization,
      collapsesUnderscores: !given.label_name_preserve_multiple_underscores,
      derivesInstance: own('derive_otlp_instance', timbala.derive_otlp_instance),
    };
  },
  check: async () => undefined,
  guards: () => [],
};
