export { default } from './format.js';
