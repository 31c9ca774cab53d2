// A row of large figures, each with a title and a remark.
export type Figure = readonly [title: string, figure: string, detail: string];

export function FigureList({ figures }: { readonly figures: readonly Figure[] }) {
  return (
    <dl class="storage-figures">
      {figures.map(([title, figure, detail]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>
            <strong>{figure}</strong>
            <span class="quiet-text">{detail}</span>
          </dd>
        </div>
      ))}
    </dl>
  );
}

export const dataFiles = (count: number): string =>
  `${count.toLocaleString('en')} data ${count === 1 ? 'file' : 'files'}`;
