// For a button that removes something. The next one moves below the pointer, and would get the second half of a double click.

export const firstClick =
  (act: () => void) =>
  ({ detail }: MouseEvent): void => {
    if (detail <= 1) act();
  };
