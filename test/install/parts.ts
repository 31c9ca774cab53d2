// The parts of `npm run trial -- install`. Each is a file of this folder.
export const parts = ['release', 'executable', 'deb', 'npm', 'checkout', 'containers', 'chart'];
