// Caches the labels of data points. Programs send the same attributes with every metric and every minute, and reading
// and translating them takes most of the time of a request.
import { readAttributes } from './attributes.ts';
import type { FieldReader } from '../field-reader.ts';
import { type OtlpSettings, usualOtlpSettings } from './settings.ts';
import { pointLabels, type PointLabels, type Target, translateLabels } from './series-labels.ts';

export class LabelCache {
  readonly settings: OtlpSettings;
  readonly #bytesMax: number;
  /** By the target, then by the encoded attributes. */
  readonly #known = new Map<string, Map<string, PointLabels>>();
  #sizeBytes = 0;

  /** `bytesMax`: approximate limit. When it is reached, the cache is cleared. */
  constructor(bytesMax: number, settings: OtlpSettings = usualOtlpSettings) {
    this.#bytesMax = bytesMax;
    this.settings = settings;
  }

  /**
   * `attributes`: the fields that contain them (`FieldReader.span`), or undefined if there are none. Throws OTLP_NAME
   * and WIRE_CORRUPT.
   */
  labelsOf(attributes: FieldReader | undefined, target: Target): PointLabels {
    const targetKey = [target.job, target.instance, ...target.promoted.flat(), '', ...target.ofScope.flat()].join('\0');
    const key = attributes?.rawText() ?? '';
    const known = this.#known.get(targetKey)?.get(key);
    if (known) return known;
    const labels = pointLabels(translateLabels(attributes ? readAttributes(attributes) : [], target, this.settings));
    this.#keep(targetKey, key, labels);
    return labels;
  }

  #keep(targetKey: string, key: string, labels: PointLabels): void {
    const sizeBytes = entryBytes + key.length + labels.sizeBytes + textBytes * labels.pairs.length;
    if (this.#sizeBytes + sizeBytes > this.#bytesMax) {
      this.#known.clear();
      this.#sizeBytes = 0;
    }
    let ofTarget = this.#known.get(targetKey);
    if (!ofTarget) {
      ofTarget = new Map();
      this.#known.set(targetKey, ofTarget);
      this.#sizeBytes += entryBytes + targetKey.length;
    }
    ofTarget.set(key, labels);
    this.#sizeBytes += sizeBytes;
  }
}

/** Memory of a map's entry with its objects. */
const entryBytes = 200;
/** Memory of a string in a list, without its characters. */
const textBytes = 24;
