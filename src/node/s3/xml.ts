// Reads the XML of S3's lists and errors. Their elements do not nest under the same name, so no tree is needed.

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The content of each complete element with this name, still as XML. */
export function elementsOf(xml: string, name: string): string[] {
  return Array.from(
    xml.matchAll(new RegExp(`<${name}(?:\\s[^<>]*)?(?<!/)>(.*?)</${name}>`, 'gs')),
    ([, content = '']) => content,
  );
}

/** The text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replaceAll(
    /&(?:#(\d{1,6}|x[\da-fA-F]{1,5})|(amp|lt|gt|quot|apos));/g,
    (whole, number: string | undefined, entity: string) =>
      number === undefined ? (entities[entity] ?? whole) : String.fromCodePoint(Number(`0${number}`)),
  );
}
