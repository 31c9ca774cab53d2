// Components that few people open are loaded when they are first shown, and cost the others nothing.
import type { ComponentType } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Notice } from './notice.tsx';

export function loadedComponent<Props extends object>(
  load: () => Promise<{ readonly default: ComponentType<Props> }>,
): ComponentType<Props> {
  return function LoadedComponent(props: Props) {
    const [loaded, setLoaded] = useState<{ readonly Content?: ComponentType<Props> }>();
    useEffect(() => {
      load().then(
        (module) => setLoaded({ Content: module.default }),
        () => setLoaded({}),
      );
    }, []);
    if (!loaded) return null;
    if (loaded.Content) return <loaded.Content {...props} />;
    return <NotLoaded title="This page could not be loaded." />;
  };
}

/** For code that is loaded later, and has not arrived. */
export function NotLoaded({ title }: { readonly title: string }) {
  return (
    <Notice kind="error" title={title}>
      The node does not respond, or it has been upgraded since you opened this page.{' '}
      <button type="button" onClick={() => location.reload()}>
        Reload
      </button>
    </Notice>
  );
}
