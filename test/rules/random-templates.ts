// Random templates of alerts. Most are well typed, so that they come to their end; the others give errors, whose texts are compared too.
import type { SeededRandom } from '../../src/base/index.ts';

export const sampleLabels = { instance: 'db-1.example.org:9100', job: 'nöde "x" <b>', size: '1536', 'a.b': 'dotted' };

const words = (text: string): string[] => text.split(' ');
const numbers = words(
  '0 1 -1 2 7 59 60 1000 1024 86400 0x1f 1_000 0.5 -0.25 1.0 2.5 1e3 1e-7 12345.678 1e21 1643114203 99.995 999.96',
);
const texts = [
  '',
  'a',
  'two words',
  "it's ÄÖ ß",
  '10.0.0.1:80',
  '[::1]:9090',
  'a.b.c',
  '12.5',
  '1h30m',
  'x\ty\n',
  '<a href="?a=1&b">',
  '日本',
];
const patterns = ['a', '(.*):\\d+', '^$', 'x*', '(?P<w>\\w+)', '[.]', '(?i)Ö'];
const replacements = ['', '$1', '${1}x', '$1x', '${w}', '$$', '-'];
const ofNumber = words('humanize humanize1024 humanizeDuration humanizePercentage humanizeTimestamp toTime toDuration');
const ofText = words(
  'title toUpper toLower stripPort stripDomain graphLink tableLink urlQueryEscape safeHtml html js urlquery',
);
const ofTime = ['Format "2006-01-02 15:04:05.000 MST"', 'Format "Mon Jan _2 3:04PM"', 'Unix', 'Year'];
const jumps = ['', '{{if eq $k "job"}}{{break}}{{end}}', '{{continue}}'];
const queries = ['other', 'sort_desc(other)', 'other > 100', 'vector(1)', 'scalar(sum(other))'];

export function randomTemplate(random: SeededRandom): string {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const oneOf = (...makers: (() => string)[]): string => pick(makers)();
  const quoted = (all: readonly string[]): string => JSON.stringify(pick(all));
  /** One in thirty arguments has any type. */
  const argument = (usual: (depth: number) => string, depth: number): string =>
    `(${(random.below(30) === 0 ? any : usual)(depth - 1)})`;
  const result = (): string => `query ${quoted(queries)} | sortByLabel "id"`;

  const number = (depth: number): string =>
    depth <= 0
      ? pick([pick(numbers), '$value', '.Value'])
      : oneOf(
          () => number(0),
          () => `len ${argument(text, depth)}`,
          () => `parseDuration ${quoted(['1h30m', '250ms', '1y', '-5m', 'soon'])}`,
          () => `${result()} | first | value`,
        );
  const verb = (): string =>
    `%${pick(['', '', '', '+', '-', '0', ' '])}${pick(['', '', '3', '12'])}${pick(['', '', '.0', '.2', '.7'])}`;
  const text = (depth: number): string =>
    depth <= 0
      ? pick([
          quoted(texts),
          `$labels.${pick(words('instance job size absent'))}`,
          '$externalLabels.site',
          '$externalURL',
          '`r\\n`',
        ])
      : oneOf(
          () => text(0),
          () => `index $labels ${quoted(['a.b', 'job', 'constructor', '__proto__'])}`,
          () => `${pick(ofText)} ${argument(text, depth)}`,
          () => `${number(depth - 1)} | ${pick(ofNumber)} | print`,
          () => `$labels.size | ${pick(ofNumber)} | print`,
          () => `reReplaceAll ${quoted(patterns)} ${quoted(replacements)} ${argument(text, depth)}`,
          () => `printf "${verb()}${pick([...'vvfffegGEds'])}" ${argument(number, depth)}`,
          () => `printf "${verb()}${pick([...'vssqxXd'])}" ${argument(text, depth)}`,
          () =>
            `printf ${quoted(['%v %v', '%[2]v %[1]T', '100%%', '%', '%t|%5v', '%*d'])} ${argument(any, depth)} ${argument(any, depth)}`,
          () => `${pick(['print', 'println'])} ${argument(any, depth)} ${argument(any, depth)}`,
          () => `slice $labels.instance ${pick(['0 2', '3', '5 3', '99'])}`,
          () => `${result()} | first | label "id"`,
          () => `(toTime ${pick(numbers)}).${pick(ofTime)} | print`,
        );
  const truth = (depth: number): string =>
    oneOf(
      () => `${pick(words('eq ne lt le gt ge'))} ${argument(text, depth)} ${argument(text, depth)}`,
      () => `${pick(words('eq ne lt le gt ge'))} $value ${pick(['0.0', '1.5', '1e6', '1'])}`,
      () => `match ${quoted(patterns)} ${argument(text, depth)}`,
      () => `not ${argument(any, depth)}`,
    );
  const any = (depth: number): string =>
    depth <= 0
      ? pick([number(0), text(0), 'true', '$labels', "'a'"])
      : oneOf(
          () => number(depth),
          () => text(depth),
          () => text(depth),
          () => truth(depth),
          () => `${pick(['and', 'or'])} ${argument(any, depth)} ${argument(any, depth)}`,
          () => `args ${argument(any, depth)} ${argument(any, depth)}`,
        );

  const action = (inside: string): string => `{{${pick(['', ' ', '- '])}${inside}${pick(['', ' ', ' -'])}}}`;
  const piece = (depth: number): string => {
    const body = (): string => (depth > 0 ? piece(depth - 1) : action('.'));
    const otherwise = (): string => pick(['', `${action('else')} no`]) + action('end');
    return oneOf(
      () => pick(['text ', ' \n ', '{ }', '{{/* note */}}']),
      () => action(any(3)),
      () => action(any(2)),
      () => action(text(2)),
      () => `${action(`if ${truth(2)}`)}${body()}${pick(['', `${action(`else if ${any(1)}`)} maybe`])}${otherwise()}`,
      () => `${action(`with ${any(1)}`)}${action('.')}${otherwise()}`,
      () => `${action('range $k, $v := $labels')}{{$k}}={{$v}}${pick(jumps)},${otherwise()}`,
      () =>
        `${action(`range ${result()}`)}${action(pick(['.Labels.id', '.Value', '. | value | humanize', '.Nothing']))} ${otherwise()}`,
      () => `${action(`range $i := ${pick(['3', '0', 'len $labels'])}`)}{{$i}}${otherwise()}`,
      () => `${action(`$x := ${any(1)}`)}${pick(['', action(`$x = ${any(1)}`)])}${action('$x')}`,
    );
  };
  const pieces = Array.from({ length: 1 + random.below(3) }, () => piece(1)).join('');
  const whole =
    random.below(10) > 0
      ? pieces
      : `{{define "t"}}<{{.}}>{{end}}${pieces}${action(`template "t" ${argument(any, 2)}`)}`;
  // A typing mistake, in a few.
  const gap = random.below(whole.length);
  return random.below(15) > 0 ? whole : whole.slice(0, gap) + whole.slice(gap + 1);
}
