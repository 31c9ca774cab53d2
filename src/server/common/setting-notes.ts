// A remedy names an option or a section of the configuration file. These notes say where this node has it.
import { type FileLines, hasEntry, placeIn } from '../../model/index.ts';
import { environmentName } from './option-words.ts';
import type { OptionName } from './options.ts';

export interface SettingOrigins {
  /** The options that came from the environment. */
  readonly variableOptions: readonly OptionName[];
  readonly file?: FileLines | undefined;
}

/** Adds a sentence for each option in `text` that came from a variable, and for each entry of the file that it names. */
export function withSettingNotes(text: string, { variableOptions, file }: SettingOrigins): string {
  const named = new Set(text.match(/(?<![\w./-])(?:--[a-z-]+|timbala\.(?:backup|bucket)(?:\.\w+)*)/g));
  const notes = [...named].flatMap((name) => {
    const option = variableOptions.find((each) => `--${each}` === name);
    const variable = option && environmentName(option);
    if (variable)
      return text.includes(variable) ? [] : `This node has ${name} from the environment variable ${variable}.`;
    const at = name.split('.');
    const place = file && hasEntry(file, at.slice(0, 2)) && placeIn(file, at);
    return place && !text.includes(place) ? `See ${place}.` : [];
  });
  if (notes.length === 0) return text;
  // A colon leads to the line that follows the text.
  return (text.endsWith(':') ? [...notes, text] : [text.replace(/\.?$/, '.'), ...notes]).join(' ');
}
