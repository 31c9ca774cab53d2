// The help of a node. Commands have theirs beside their options.
import { type OptionGroup, optionGroups, type OptionName, optionNames, options } from '../server/index.ts';
import { commands } from './commands.ts';

function optionRows(group: OptionGroup): string {
  const rowOf = (name: OptionName): string => {
    const { placeholder, help, defaultText } = options[name];
    return `  --${name}=${placeholder}\n      ${help}${defaultText && ` (default: ${defaultText})`}\n`;
  };
  return optionNames
    .filter((name) => options[name].group === group)
    .map(rowOf)
    .join('');
}

export function nodeHelp(): string {
  const [usual, ...others] = Object.entries(optionGroups).map(
    ([group, title]) => `${title}\n${optionRows(group as OptionGroup)}`,
  );
  return [
    'Usage: timbala [flags]\n       timbala COMMAND [arguments]\n',
    'Without a command, timbala runs a node, which scrapes or receives Prometheus metrics, stores them, and serves PromQL queries.\n' +
      "All flags are optional. For the equivalents of Prometheus's flags, see docs/operating/prometheus-flags.md.\n",
    usual,
    'Commands\n' +
      Object.entries(commands)
        .map(([name, { summary }]) => `  ${name.padEnd(9)}${summary}\n`)
        .join('') +
      '  help     shows this text; timbala help COMMAND explains a command\n',
    ...others,
    'Other\n  --help\n      shows this text\n  --version\n      shows the version\n',
    'Each flag can also be set by an environment variable, such as TIMBALA_DATA_DIRECTORY for --data-directory.\n',
  ].join('\n');
}
