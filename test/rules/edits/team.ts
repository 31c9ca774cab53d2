// The rule files of one team, its metric, and the random things that happen to them. No rule reads the series of another team, so many
// teams can be tried side by side.
//
// Each rule reads one thing. So one change moves each series in one direction, whichever group has its slot first.
import type { SeededRandom } from '../../../src/base/index.ts';

interface Rule {
  readonly kind: 'record' | 'alert';
  readonly name: string;
  /** Of two variants of the expression. */
  readonly expressions: readonly [string, string];
  isRenamed: boolean;
  variant: 0 | 1;
  tier: number;
}

interface Group {
  file: string;
  name: string;
  intervalSeconds: number;
  rules: Rule[];
}

export interface Change {
  readonly what: string;
  /** True if all rules stay what they are, and only their place changes. */
  readonly isMove: boolean;
}

export const hosts = ['a', 'b', 'c'];
/** Below and above the thresholds of both variants, and between them. */
const loads = [1, 15, 50];

export class Team {
  /** Each of its series and alerts has this label `team`. */
  readonly name: string;
  /** By host. */
  readonly loads: number[] = [...loads];
  readonly #random: SeededRandom;
  readonly #shortSeconds: number;
  readonly #groups: Group[];
  #namesCount = 0;
  #putBack: (() => void) | undefined;

  /** Its intervals are `shortSeconds`, or a second more. */
  constructor(name: string, random: SeededRandom, shortSeconds: number) {
    this.name = name;
    this.#random = random;
    this.#shortSeconds = shortSeconds;
    const rule = (kind: Rule['kind'], ruleName: string, ...expressions: [string, string]): Rule => ({
      kind,
      name: ruleName,
      expressions,
      isRenamed: false,
      variant: 0,
      tier: 0,
    });
    const load = `load{team="${name}"}`;
    const read = (metric: string): string => `max by (team, host) ({__name__=~"${metric}2?", team="${name}"})`;
    const group = (file: string, ...rules: Rule[]): Group => ({
      file,
      name: this.#newName(),
      intervalSeconds: shortSeconds + random.below(2),
      rules,
    });
    this.#groups = [
      group(
        'first',
        rule('record', `${name}:load`, load, `2 * ${load} > 2`),
        rule('record', `${name}:level`, read(`${name}:load`), `${read(`${name}:load`)} + 1`),
      ),
      group('first', rule('alert', `${name}Busy`, `${load} > 10`, `${load} > 20`)),
      group('second', rule('alert', `${name}High`, `${read(`${name}:level`)} > 10`, `${read(`${name}:level`)} > 20`)),
    ];
  }

  /** Their content, by name. */
  get files(): Map<string, object> {
    const ruleOf = ({ kind, name, expressions, isRenamed, variant, tier }: Rule): object => ({
      [kind]: isRenamed ? `${name}2` : name,
      expr: expressions[variant],
      labels: { tier: `${tier}` },
      ...(kind === 'alert' && { for: `${this.#shortSeconds}s` }),
    });
    const groupOf = ({ name, intervalSeconds, rules }: Group): object => ({
      name,
      interval: `${intervalSeconds}s`,
      rules: rules.map(ruleOf),
    });
    const byFile = Map.groupBy(this.#groups, ({ file }) => `${file}-${this.name}.yml`);
    return new Map([...byFile].map(([file, groups]) => [file, { groups: groups.map(groupOf) }]));
  }

  changeLoad(): Change {
    this.loads.push(...this.loads.splice(0, 1 + this.#random.below(2)));
    return { what: 'the load changes', isMove: false };
  }

  /** Undefined if nothing was removed, or it stays away for now. */
  putBack(): Change | undefined {
    if (!this.#putBack || this.#random.below(4) === 0) return undefined;
    this.#putBack();
    this.#putBack = undefined;
    return { what: 'put back', isMove: false };
  }

  /** `turn` chooses the kind, so that a few teams suffice to try each. */
  edit(turn: number): Change {
    const group = this.#pick(this.#groups.filter(({ rules }) => rules.length > 0));
    const rule = this.#pick(group.rules);
    const moves = this.#moves(group, rule);
    const all = Object.entries({
      ...moves,
      ...this.#changes(group, rule),
      ...(!this.#putBack && this.#removals(group, rule)),
    });
    const [what, apply] = all[turn % all.length] as [string, () => void];
    apply();
    return { what, isMove: what in moves };
  }

  #moves(group: Group, rule: Rule): Record<string, () => unknown> {
    const groups = this.#groups;
    const refile = (file: string): void => {
      for (const each of groups.filter((other) => other.file === group.file)) each.file = file;
    };
    const without = (): Rule[] => group.rules.splice(group.rules.indexOf(rule), 1);
    return {
      'rename a group': () => (group.name = this.#newName()),
      'rename a file': () => refile(this.#newName()),
      'move a file': () => refile(`moved/${this.#newName()}`),
      'move a group to a new file': () => (group.file = this.#newName()),
      'move a rule to another group': () => {
        const { rules } = this.#pick(groups.filter((other) => other !== group));
        rules.splice(this.#random.below(rules.length + 1), 0, ...without());
      },
      'move a rule to a new group': () => groups.push({ ...group, name: this.#newName(), rules: without() }),
    };
  }

  #changes(group: Group, rule: Rule): Record<string, () => unknown> {
    const changeExpression = (): unknown => (rule.variant = rule.variant === 0 ? 1 : 0);
    return {
      reorder: () => this.#groups.reverse().map(({ rules }) => rules.reverse()),
      'rename a rule': () => (rule.isRenamed = !rule.isRenamed),
      'change a label': () => rule.tier++,
      'change the expression': changeExpression,
      'change the interval': () => (group.intervalSeconds = 2 * this.#shortSeconds + 1 - group.intervalSeconds),
    };
  }

  #removals(group: Group, rule: Rule): Record<string, () => unknown> {
    const remove = <Item>(list: Item[], item: Item): void => {
      list.splice(list.indexOf(item), 1);
      this.#putBack = () => list.unshift(item);
    };
    const hasOthers = this.#groups.some((other) => other !== group && other.rules.length > 0);
    return {
      'remove a rule': () => remove(group.rules, rule),
      ...(hasOthers && { 'remove a group': () => remove(this.#groups, group) }),
    };
  }

  #newName(): string {
    return `n${this.#namesCount++}`;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}
