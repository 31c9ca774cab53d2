// A text that belongs into a file, with a button that copies it.
import { useState } from 'preact/hooks';

export function TextToCopy({ text }: { readonly text: string }) {
  const [copied, setCopied] = useState<string>();
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => setCopied(text),
      () => undefined,
    );
  };
  return (
    <div class="text-to-copy">
      <pre>{text}</pre>
      {/* Browsers give the clipboard to HTTPS and to this machine only. */}
      {isSecureContext && (
        <button type="button" onClick={copy}>
          {copied === text ? 'Copied' : 'Copy'}
        </button>
      )}
    </div>
  );
}
