// VitePress's own theme, with the typeface and the colour of the web interface.
// oxlint-disable-next-line import/no-unassigned-import -- this is how Vite takes styles
import './look.css';

export { default } from 'vitepress/theme-without-fonts';
