// Numbers in CSV, where 1,5 may mean one and a half, and 1.234 more than a thousand. The other numbers of the file or an
// option decide.
import { shortened, TextProblem } from '../../wire/text/index.ts';

export const decimalSigns = ['point', 'comma'] as const;
export type DecimalSign = (typeof decimalSigns)[number];

/** The decimal sign that a number proves. Undefined if it proves none: 1.234 and 1,234 may be thousands. */
function signIn(text: string): DecimalSign | undefined {
  const sign = /^[+-]?\d*([.,])\d*(?:e[+-]?\d+)?$/i.exec(text)?.[1];
  if (sign === undefined || /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/.test(text)) return undefined;
  return sign === ',' ? 'comma' : 'point';
}

/** Converts numbers in CSV to numbers with a decimal point. */
export class DecimalReader {
  readonly #given: DecimalSign | undefined;
  #found: DecimalSign | undefined;

  /** `hasCommas`: commas separate the cells. `examples`: values from the begin of the file. */
  constructor(given: DecimalSign | undefined, hasCommas: boolean, examples: Iterable<string>) {
    this.#given = given;
    if (hasCommas) this.#found = 'point';
    else for (const example of examples) this.#found ??= signIn(example);
  }

  /** True if a number with a point and without a comma can be used unchanged. */
  get hasPoint(): boolean {
    return this.#given === undefined && this.#found === 'point';
  }

  /** Throws TextProblem if the number is ambiguous. */
  plain(given: string): string {
    const text = typographic.test(given) ? given.replace(thousandsSpaces, '').replace('\u2212', '-') : given;
    if (withUnit.test(text)) {
      throw new TextProblem(
        `the value ${shortened(given)} has a unit, so it may be scaled and rounded`,
        'save plain numbers: in Grafana, turn off "Formatted data"',
      );
    }
    if (this.#given) return withoutThousands(text, this.#given);
    if (!/[.,]/.test(text) || !/\d/.test(text)) return text;
    this.#found ??= signIn(text);
    if (this.#found === undefined || text.includes(this.#found === 'comma' ? '.' : ',')) {
      throw new TextProblem(
        `the value ${shortened(text)} is ambiguous; choose the decimal separator: --decimal=point or comma`,
      );
    }
    return this.#found === 'comma' ? text.replace(',', '.') : text;
  }
}

/** Spaces, apostrophes and the typographic minus, which are not ambiguous in a number. */
const typographic = /[\s'\u2212]/;
/** Such as 25% or 1.5 GiB. */
const withUnit = /^-?\d[\d.,]*(?:\s?%|\s[\p{L}°][\p{L}/]*)$/u;
const thousandsSpaces = /(?<=\d)[\s'](?=\d{3}(?!\d))/g;
const thousands = { point: /(?<=\d),(?=\d{3}(?!\d))/g, comma: /(?<=\d)\.(?=\d{3}(?!\d))/g };

function withoutThousands(text: string, sign: DecimalSign): string {
  const joined = text.replace(thousands[sign], '');
  if (joined.includes(sign === 'point' ? ',' : '.'))
    throw new TextProblem(`the value ${shortened(text)} does not fit --decimal=${sign}`);
  return joined.replace(',', '.');
}
