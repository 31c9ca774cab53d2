// Loaded before each test file of a whole run. Node's test runner follows every promise, to tell which test has caused an uncaught
// error. That takes a third of the time of a simulation. Without it such an error still fails the file, and a run of the file alone,
// which does not load this, names the test.
import hooks from 'node:async_hooks';

const { createHook } = hooks;
hooks.createHook = (callbacks) => createHook({ trackPromises: false, ...callbacks });
