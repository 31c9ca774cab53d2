// Appends to a file of the operator's choice, on the thread pool.
import { constants, open } from 'node:fs/promises';
import { hasCode } from '../base/index.ts';
import type { OpenAppendedFile } from '../ports/index.ts';

// Without O_NONBLOCK, a pipe that nobody reads would hold a thread for ever, and the process could not end.
const flags = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK;

export const openAppendedFile: OpenAppendedFile = async (path) => {
  const file = await open(path, flags, 0o640);
  return {
    async write(bytes) {
      try {
        return (await file.write(bytes)).bytesWritten;
      } catch (error) {
        if (hasCode(error, 'EAGAIN')) return 0;
        throw error;
      }
    },
    close: () => file.close(),
  };
};
