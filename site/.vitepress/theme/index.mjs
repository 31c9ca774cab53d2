// VitePress's own theme, with the typeface and the colour of the web interface.
import './look.css';

export { default } from 'vitepress/theme-without-fonts';
